// The colour scheme follows the system until the user overrides it. Loaded before the first paint to avoid a flash.

const page = document.documentElement.style;
page.colorScheme = localStorage.scheme ?? "";

const isDark = () => (page.colorScheme || (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light")) === "dark";
document.addEventListener("click", (event) => {
  if (event.target.id === "scheme") page.colorScheme = localStorage.scheme = isDark() ? "light" : "dark";
});
