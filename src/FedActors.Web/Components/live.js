// Keeps the parts with the attribute data-live up to date. Every page also works without this script.
"use strict";

const PAUSE_MS = 1500;

// Each load has other form tokens, and the old ones stay valid.
const withoutTokens = part => part.innerHTML.replace(/name="token" value="[^"]*"/g, "");

// A reader must lose neither her place nor what she has typed.
function isInUse(part) {
  const isTyping = part.contains(document.activeElement) && document.activeElement.matches("input");
  const isSelecting = !getSelection().isCollapsed && part.contains(getSelection().anchorNode);
  return isTyping || isSelecting || part.querySelector("details[open]") !== null;
}

function replace(part, fresh) {
  const listStops = () => [...part.querySelectorAll("a, button, summary, [tabindex]")];
  const focused = listStops().indexOf(document.activeElement);
  const scrolled = [...part.querySelectorAll(".wide")].map(table => table.scrollLeft);
  part.replaceChildren(...fresh.childNodes);
  part.querySelectorAll(".wide").forEach((table, index) => { table.scrollLeft = scrolled[index] ?? 0; });
  // Focus must never jump to a button that was not there before.
  if (listStops()[focused]?.matches("a, [tabindex]"))
    listStops()[focused].focus({ preventScroll: true });
}

async function refresh() {
  const answer = await fetch(location.href, { redirect: "error" });
  if (!answer.ok)
    throw new Error(answer.statusText);
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  for (const part of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(part.id);
    if (fresh && !isInUse(part) && withoutTokens(fresh) !== withoutTokens(part))
      replace(part, fresh);
  }
}

async function follow() {
  if (!document.hidden)
    document.getElementById("stale").hidden = await refresh().then(() => true, () => false);
  setTimeout(follow, PAUSE_MS);
}

// A part with data-live="rides" is no reason to load the page again.
if (document.querySelector("[data-live='']"))
  setTimeout(follow, PAUSE_MS);
