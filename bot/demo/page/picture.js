// Images, from a loopback URL or a local Slack file. Nothing is fetched from other hosts.

import { element } from "./dom.js";
import { fileAddress } from "./sim.js";

export function picture({ image_url: url, slack_file: file, alt_text: alt }) {
  const src = url ?? fileAddress(file.id ?? file.url.match(/F\d+/)?.[0] ?? "");
  const drawn = element("img", { src, alt });
  drawn.addEventListener("error", () => drawn.replaceWith(element("span", { className: "missing", textContent: alt })));
  return drawn;
}

export function pictureBlock(block) {
  const drawn = picture(block);
  const whole = element("a", { href: drawn.src, target: "_blank", rel: "noreferrer" }, drawn);
  return element("figure", {}, block.title && element("figcaption", { textContent: block.title.text }), whole);
}
