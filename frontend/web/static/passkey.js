// The one script of the pages. Its first part asks the browser for a passkey and sends the page's form with what comes. Without it the form's
// button stays hidden, and the page offers the other ways.
"use strict";
(() => {
  // The cookie tells the bank whether to offer passkeys in this browser.
  const able = Boolean(window.PublicKeyCredential && navigator.credentials);
  const secure = location.protocol === "https:";
  const claim = `${secure ? "__Host-" : ""}netbank-webauthn=${Number(able)}`;
  const claimed = () => document.cookie.split("; ").includes(claim);
  const claimedBefore = claimed();
  document.cookie = `${claim}; path=/; samesite=lax${secure ? "; secure" : ""}`;

  const form = document.querySelector("form[data-passkey]");
  if (!form) return;
  const part = (name) => document.querySelector(`[data-${name}]`);
  if (!able) {
    const notice = part("unsupported"); // a page that asks for the password has none
    if (notice && !claimedBefore && claimed()) location.reload(); // the bank then leads with another way
    else if (notice) notice.classList.remove("late");
    return;
  }
  const bytes = (text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));
  const text = (buffer) => btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");
  const keys = (list) => (list || []).map((k) => ({ ...k, id: bytes(k.id) }));
  const make = form.dataset.passkey === "create";
  const button = form.querySelector("button");
  const failed = part("failed");

  async function ask() {
    const o = JSON.parse(form.dataset.options);
    o.challenge = bytes(o.challenge);
    if (make) {
      o.user.id = bytes(o.user.id);
      o.excludeCredentials = keys(o.excludeCredentials);
      return navigator.credentials.create({ publicKey: o });
    }
    o.allowCredentials = keys(o.allowCredentials);
    return navigator.credentials.get({ publicKey: o });
  }

  // The back button may bring the page as it was left: with its button switched off, and perhaps a payment that has been made since.
  addEventListener("pageshow", (event) => {
    if (event.persisted) location.reload();
  });
  form.hidden = false;
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    button.disabled = true;
    failed.hidden = true;
    try {
      const c = await ask();
      const response = { clientDataJSON: text(c.response.clientDataJSON) };
      if (make) {
        response.attestationObject = text(c.response.attestationObject);
      } else {
        response.authenticatorData = text(c.response.authenticatorData);
        response.signature = text(c.response.signature);
        if (c.response.userHandle) response.userHandle = text(c.response.userHandle);
        // Passkeys from before they could sign in do not say whose they are.
        const name = document.getElementById("username");
        if (name) form.elements.username.value = name.value;
      }
      form.elements.credential.value = JSON.stringify({ id: c.id, rawId: text(c.rawId), type: c.type, clientExtensionResults: {}, response });
      form.submit();
    } catch (error) {
      // Cancelled, timed out, or no such passkey here: the browser has said which.
      failed.hidden = false;
      button.disabled = false;
    }
  });
})();

// The sign-in page can show the password. It is hidden again before it is sent, or browsers would keep it as ordinary text.
(() => {
  const reveal = document.getElementById("reveal");
  if (!reveal) return;
  const show = (shown) => {
    reveal.checked = shown;
    document.getElementById("password").type = shown ? "text" : "password";
  };
  reveal.parentNode.hidden = false;
  reveal.addEventListener("change", () => show(reveal.checked));
  reveal.form.addEventListener("submit", () => show(false));
  addEventListener("pagehide", () => show(false));
})();

// The button that asks for a message counts down until the bank will send one. Timers stop while a phone shows its messages, so
// it goes by the clock.
(() => {
  const button = document.querySelector("button[data-wait]");
  if (!button) return;
  const counter = button.querySelector("[data-text]");
  const wait = Number(button.dataset.wait);
  const end = Date.now() + 1000 * wait;
  function tick() {
    const left = Math.ceil((end - Date.now()) / 1000);
    button.disabled = left > 0 && left <= wait; // more is left only if the clock was set back
    counter.textContent = button.disabled ? counter.dataset.text.replace("#", left) : "";
    if (button.disabled) setTimeout(tick, 250);
  }
  tick();
})();

// A page that has shown the QR code asks whether the phone has paid, for as long as somebody can see it.
(() => {
  const link = document.querySelector(".scan a");
  if (!link) return;
  let shown = false;
  async function poll() {
    let pause = 1500;
    shown = shown || link.offsetParent !== null;
    if (shown && !document.hidden) {
      const request = new AbortController();
      setTimeout(() => request.abort(), 10000);
      const answer = await fetch(link.href, { headers: { Accept: "application/json" }, signal: request.signal }).then((r) => r.json()).catch(() => ({}));
      if (answer.open) return location.replace(answer.open);
      if (answer.state !== "waiting") pause += 3000 * Math.random();
    }
    setTimeout(poll, pause);
  }
  setTimeout(poll, 1000);
})();
