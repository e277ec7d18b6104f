// The page uses the current user's Slack language. Both translations are written inline.

let french = false;

export const say = (en, fr) => (french ? fr : en);
export const language = () => document.documentElement.lang;

// In index.html, the element's text is English and data-fr holds the French.
export function speak(locale = "en") {
  french = locale.startsWith("fr");
  document.documentElement.lang = french ? "fr" : "en";
  for (const node of document.querySelectorAll("[data-fr]")) {
    node.dataset.en ??= node.textContent;
    node.textContent = french ? node.dataset.fr : node.dataset.en;
  }
}
