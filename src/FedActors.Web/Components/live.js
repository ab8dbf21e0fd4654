// Keeps the parts with the attribute data-live up to date. Every page also works without this script.
"use strict";

const PAUSE_MS = 1500;
const REFUSED_PAUSE_MS = 60000;
const TIMEOUT_MS = 15000;
const LIVE_STATES = "[data-live] .badge.busy, [data-live] .federation .state";
const HUB_AWAY = "The hub is not responding. The page will recover when it is back.";
const SLOW = "The hub, or the node that serves this page, is not answering in time. The page will recover when it does.";
const LOGGED_OUT = "Your session has ended. Reload the page to see how to log in again.";
const REFUSED = "Reload it to see why.";
const NO_ANSWER = "The node or program that serves it is not responding. If it has restarted, open a new login link.";

// Each load has other form tokens, and the old ones stay valid.
const withoutTokens = part => part.innerHTML.replace(/name="token" value="[^"]*"/g, "");

// A reader must lose neither her place nor what she has typed.
function isInUse(part) {
  const isTyping = part.contains(document.activeElement) && document.activeElement.matches("input");
  const isSelecting = !getSelection().isCollapsed && part.contains(getSelection().anchorNode);
  return isTyping || isSelecting || part.querySelector("details[open]") !== null;
}

// A decision's form keeps the stamp of what its reader has seen. It can appear or disappear, but it never changes.
const keepsStamp = (part, fresh) =>
  part.dataset.live === "stamped" && part.querySelector("form") !== null && fresh.querySelector("form") !== null;

const describeControl = control => withoutTokens(control.closest("form, details") ?? control);

function replace(part, fresh) {
  const listStops = () => [...part.querySelectorAll("a, button, summary, [tabindex]")];
  const focused = listStops().indexOf(document.activeElement);
  const control = describeControl(document.activeElement);
  const scrolled = [...part.querySelectorAll(".wide")].map(table => table.scrollLeft);
  part.replaceChildren(...fresh.childNodes);
  part.querySelectorAll(".wide").forEach((table, index) => { table.scrollLeft = scrolled[index] ?? 0; });
  // Focus must never jump to a button that was not there before.
  const stop = listStops()[focused];
  if (stop && (stop.matches("a, [tabindex]") || describeControl(stop) === control))
    stop.focus({ preventScroll: true });
}

const load = () =>
  fetch(location.href, { headers: { "X-Refresh": "1" }, redirect: "manual", signal: AbortSignal.timeout(TIMEOUT_MS) });

// Returns why the page cannot be updated, or nothing.
async function refresh() {
  const answer = await load();
  if (!answer.ok)
    return { 503: HUB_AWAY, 401: LOGGED_OUT }[answer.status] ?? REFUSED;
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  page.getElementById(location.hash.slice(1))?.classList.add("target");
  for (const part of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(part.id);
    if (fresh && !isInUse(part) && !keepsStamp(part, fresh) && withoutTokens(fresh) !== withoutTokens(part))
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

// The hub audits each refusal, so a refused page tries again only rarely.
async function follow() {
  const problem = document.hidden ? null : await refresh().catch(error => error.name === "TimeoutError" ? SLOW : NO_ANSWER);
  if (problem !== null)
    showProblem(problem);
  setTimeout(follow, problem === REFUSED ? REFUSED_PAUSE_MS : PAUSE_MS);
}

async function retry() {
  const status = await load().then(answer => answer.status, () => 503);
  if (status === 503)
    setTimeout(retry, PAUSE_MS);
  else
    location.reload();
}

// A part with data-live="rides" is no reason to load the page again.
if (document.querySelector("[data-live='']"))
  setTimeout(follow, PAUSE_MS);
if (document.getElementById("retries"))
  setTimeout(retry, PAUSE_MS);
