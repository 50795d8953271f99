// Keeps #live up to date from the node's server-sent events, and says so when it is not.
"use strict";
(() => {
  const staleAfter = 6000; // milliseconds without an update; more than PollEvery
  const byId = (id) => document.getElementById(id);
  const live = byId("live"), badge = byId("live-state"), pause = byId("live-pause"), notice = byId("live-notice");
  const bank = document.title.slice(document.title.lastIndexOf(" · "));
  let source, watchdog, state, last = { title: document.title.slice(0, -bank.length), clock: "" };

  // morph changes a node in place, so that focus, selection and open tables stay.
  function morph(node, next) {
    if (node.nodeName !== next.nodeName || node.id !== next.id) return node.replaceWith(next);
    if (node.nodeType !== Node.ELEMENT_NODE) {
      if (node.data !== next.data) node.data = next.data;
      return;
    }
    if (node.hasAttribute("data-keep")) return;
    for (const name of new Set([...node.getAttributeNames(), ...next.getAttributeNames()])) {
      const value = next.getAttribute(name);
      if (name === "open" || value === node.getAttribute(name)) continue;
      if (value === null) node.removeAttribute(name);
      else node.setAttribute(name, value);
    }
    morphChildren(node, next);
  }

  function morphChildren(node, next) {
    const old = [...node.childNodes], fresh = [...next.childNodes];
    fresh.forEach((child, i) => (old[i] ? morph(old[i], child) : node.append(child)));
    old.slice(fresh.length).forEach((child) => child.remove());
  }

  function show(next) {
    const stale = next === "lost" || next === "paused";
    badge.textContent = badge.dataset[next] + (next === "live" ? " " + last.clock : "");
    document.title = (stale ? badge.dataset[next] : last.title) + bank;
    if (next === state) return;
    state = live.dataset.state = next;
    badge.className = "badge " + ({ live: "info", lost: "bad", paused: "warn" }[next] ?? "");
    live.classList.toggle("stale", stale);
    notice.className = stale ? "notice " + (next === "lost" ? "bad" : "warn") : "";
    notice.textContent = stale ? notice.dataset[next] : "";
    if (stale && last.clock) notice.textContent += " (" + last.clock + ")";
    pause.textContent = pause.dataset[next === "paused" ? "resume" : "pause"];
  }

  function receive(event) {
    const level = byId("verdict").dataset.level;
    last = JSON.parse(event.data);
    const next = document.createElement("template");
    next.innerHTML = last.html; // escaped by the node, like the page itself
    morphChildren(live, next.content);
    if (byId("verdict").dataset.level !== level) byId("live-announcement").textContent = last.title;
    if (last.charts) live.dispatchEvent(new CustomEvent("samples", { detail: last.charts }));
    show("live");
    watch();
  }

  // watch notices a connection that is open but silent, and one that the browser has given up.
  function watch() {
    clearTimeout(watchdog);
    watchdog = setTimeout(() => { show("lost"); connect(); }, staleAfter);
  }

  function disconnect() {
    clearTimeout(watchdog);
    source?.close();
  }

  function connect() {
    disconnect();
    source = new EventSource(live.dataset.stream);
    source.onmessage = receive;
    source.onerror = () => {
      if (!last.last) show("lost");
      last.last = false;
    };
    watch();
  }

  pause.addEventListener("click", () => {
    if (state === "paused") return resume();
    disconnect();
    show("paused");
  });

  // resume leaves the page grey until the first update has come.
  function resume() {
    show("connecting");
    live.classList.add("stale");
    connect();
  }

  // A browser opens only six connections to a host, so tabs in the background give theirs up.
  document.addEventListener("visibilitychange", () => {
    if (state === "paused") return;
    if (!document.hidden) return resume();
    disconnect();
    show("connecting");
    live.classList.add("stale");
    document.title = document.querySelector("h1").textContent + bank;
  });

  pause.parentElement.hidden = false;
  show("connecting");
  connect();
})();
