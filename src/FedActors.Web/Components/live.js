// Keeps the parts with the attribute data-live up to date. Every page also works without this script.
"use strict";

const PAUSE_MS = 1500;
const TIMEOUT_MS = 15000;
const LIVE_STATES = "[data-live] .badge.busy, [data-live] .federation .state";
const NO_ANSWER = "The node or program that serves it is not responding. If it has restarted, open a new login link.";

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

// Returns why the page cannot be updated, or nothing.
async function refresh() {
  const answer = await fetch(location.href, { redirect: "manual", signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (answer.status === 503)
    return "The hub is not responding. The page will recover when it is back.";
  if (!answer.ok)
    return "Reload it to see why.";
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  for (const part of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(part.id);
    if (fresh && !isInUse(part) && withoutTokens(fresh) !== withoutTokens(part))
      replace(part, fresh);
  }
}

// The next successful refresh restores the states that this overwrites.
function showProblem(problem) {
  const banner = document.getElementById("stale");
  const text = problem ? `This page is out of date. ${problem}` : "";
  banner.hidden = !problem;
  if (banner.textContent !== text)
    banner.textContent = text;
  if (problem)
    document.querySelectorAll(LIVE_STATES).forEach(state => { state.textContent = "unknown"; });
}

async function follow() {
  if (!document.hidden)
    showProblem(await refresh().catch(() => NO_ANSWER));
  setTimeout(follow, PAUSE_MS);
}

// A part with data-live="rides" is no reason to load the page again.
if (document.querySelector("[data-live='']"))
  setTimeout(follow, PAUSE_MS);
