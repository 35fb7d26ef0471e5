"use strict";
// Requests a refresh once, keeps a filling page still, applies filters, copies text and keeps the theme.
// Everything works without it.
(() => {
  const doc = document.documentElement;
  const root = new URL("..", document.currentScript.src).pathname.replace(/(.)\/$/, "$1");

  // The demo's link holds a password, which demo.js reads if the page has the form for it.
  if (location.hash.startsWith("#demo=") && !document.getElementById("demo-sign-in")) {
    history.replaceState(null, "", location.pathname + location.search);
  }

  const memory = {
    get(key) { try { return localStorage.getItem(key); } catch { return null; } },
    set(key, value) { try { localStorage.setItem(key, value); return true; } catch { return false; } },
  };

  // A stale page requests a refresh: once per domain and window, and only while it is visible.
  const refresh = () => {
    const form = document.querySelector("form[data-refresh]");
    if (!form || document.visibilityState !== "visible") return false;
    const key = "refreshed:" + form.dataset.refresh;
    const last = Number(memory.get(key));
    delete form.dataset.refresh; // Coming back to the tab on another day is not a new visit.
    if (last && Date.now() - last < Number(form.dataset.window) * 1000) return false;
    // Without storage it would repeat the request after every refusal, so only the button is left.
    if (!memory.set(key, String(Date.now()))) return false;
    memory.set("unanswered", key);
    form.action += location.hash; // The redirect back to the page inherits it.
    form.requestSubmit(form.elements.visit);
    return true;
  };

  // A request counts only if the site answered it, which it does with a redirect. If the next page
  // has come in another way, or was opened later, the request was lost and may be sent again.
  const MAX_SUBMIT_DELAY_MS = 5000;
  const forgetLostRefresh = () => {
    const key = memory.get("unanswered");
    if (!key) return;
    const delay = Date.now() - performance.now() - Number(memory.get(key));
    const isDirect = performance.getEntriesByType("navigation")[0]?.redirectCount === 0;
    if (isDirect || delay > MAX_SUBMIT_DELAY_MS) memory.set(key, "");
    memory.set("unanswered", "");
  };

  // A tab that is shown again would still say "Checked just now", so its page is brought up to date.
  const MIN_UPDATE_AGE_MS = 60_000;
  let updatedAt = Date.now();
  const catchUp = () => {
    const bar = document.querySelector("[data-update]");
    if (document.hidden || refresh() || !bar || Date.now() - updatedAt < MIN_UPDATE_AGE_MS) return;
    updatedAt = Date.now();
    htmx.ajax("GET", bar.dataset.update, { source: bar, swap: "none" });
  };
  document.addEventListener("visibilitychange", catchUp);
  // A laptop may wake before its network does, so the last attempt may have failed.
  addEventListener("online", () => { updatedAt = 0; catchUp(); });

  // Announce each change of state once, but not every update.
  let announced = null;
  const announce = () => {
    const bar = document.querySelector("[data-state]");
    const voice = document.getElementById("voice");
    if (!bar || !voice) return;
    if (announced !== null && bar.dataset.state !== announced) voice.textContent = bar.dataset.spoken;
    announced = bar.dataset.state;
  };
  document.addEventListener("htmx:after:swap", announce);

  // While a page fills, the server is told which rows and cards are on screen, to keep their order.
  const top = (element) => element.getBoundingClientRect().top;
  const isOnScreen = (element) => top(element) < innerHeight && element.getBoundingClientRect().bottom > 0;
  const onScreen = () => [...document.querySelectorAll("[data-keep]")].filter(isOnScreen).map((list) => {
    const seen = [...list.children].filter((item) => item.offsetHeight && top(item) < innerHeight);
    return [`keep_${list.dataset.keep}`, seen.map((item) => item.dataset.key ?? "").join(" ")];
  });
  document.addEventListener("htmx:config:request", (event) => {
    const { ctx } = event.detail;
    if (!ctx.sourceElement.matches("[data-fills]")) return;
    if (document.hidden) event.preventDefault();
    ctx.kept = onScreen();
    for (const [name, keys] of ctx.kept) ctx.request.body.set(name, keys);
  });

  // Whatever grows above it, what is pointed at or at eye level stays where it is.
  const height = (selector) => document.querySelector(selector)?.offsetHeight ?? 0;
  const landmarks = () => {
    const distance = (one) => (one.matches(":hover, :focus-within") ? -1 : Math.abs(top(one) - innerHeight / 4));
    const selector = (one) => (one.id ? `#${one.id}`
      : `[data-keep=${one.parentElement.dataset.keep}] > [data-key="${CSS.escape(one.dataset.key)}"]`);
    return [...document.querySelectorAll("[data-keep] > [data-key], main h2[id]")]
      .filter(isOnScreen)
      .sort((one, other) => distance(one) - distance(other))
      .map((one) => [selector(one), top(one)]);
  };
  document.addEventListener("htmx:before:swap", (event) => {
    const { ctx, tasks } = event.detail;
    if (!ctx.kept) return;
    // The person has scrolled to other rows meanwhile: the next update will respect those.
    if (String(ctx.kept) !== String(onScreen())) return event.preventDefault();
    const note = document.querySelector("#main > .note:first-child");
    if (note) tasks[0]?.fragment.querySelector("#main")?.prepend(note.cloneNode(true));
    doc.classList.add("filled");
    ctx.headHeight = height(".fresh") + height("#summary");
    doc.style.setProperty("--bar", `${height(".fresh")}px`);
    doc.style.setProperty("--summary", `${height("#summary")}px`);
    ctx.landmarks = scrollY > 0 ? landmarks() : [];
  });
  document.addEventListener("htmx:after:swap", ({ detail: { ctx } }) => {
    // The bar keeps its room, except for what a longer summary has taken.
    if (ctx.headHeight) doc.style.setProperty("--bar", `${ctx.headHeight - height("#summary")}px`);
    const [selector, before] = ctx.landmarks?.find(([one]) => document.querySelector(one)) ?? [];
    const moved = selector ? top(document.querySelector(selector)) - before : 0;
    if (moved) scrollBy(0, moved);
  });
  document.addEventListener("click", (event) => {
    if (event.target.id === "sort-again") location.reload();
  });

  // A filter applies as soon as it is chosen. Keys pass through the options, so they get the button.
  let usesKeys = false;
  doc.classList.add("scripted");
  document.addEventListener("keydown", () => { usesKeys = true; });
  document.addEventListener("pointerdown", () => { usesKeys = false; });
  document.addEventListener("change", ({ target: { form } }) => {
    if (!form?.matches("[data-applies]")) return;
    if (usesKeys) doc.classList.remove("scripted");
    else form.requestSubmit();
  });
  // Going back shows the earlier ads, so it must show the earlier choices too.
  addEventListener("pageshow", (event) => {
    if (event.persisted) document.querySelector("form[data-applies]")?.reset();
  });
  document.addEventListener("click", ({ target }) => {
    if (target.closest("[data-applies]")) return; // On phones, "More filters" unfolds these too.
    for (const menu of document.querySelectorAll(".menu[open]")) menu.open = menu.contains(target);
  });

  const theme = (chosen) => {
    if (chosen === "light" || chosen === "dark") doc.dataset.theme = chosen;
    else delete doc.dataset.theme;
    for (const button of document.querySelectorAll("[data-choose]")) {
      button.setAttribute("aria-pressed", String(button.dataset.choose === (chosen || "auto")));
    }
  };
  document.addEventListener("click", (event) => {
    const button = event.target.closest("[data-choose]");
    if (!button) return;
    const chosen = button.dataset.choose;
    document.cookie = `theme=${chosen}; path=${root}; max-age=${chosen === "auto" ? 0 : 31536000}; samesite=lax`;
    theme(chosen);
  });

  const offerButtons = () => {
    if (navigator.clipboard) document.querySelectorAll("[data-copy]").forEach((one) => { one.hidden = false; });
  };
  document.addEventListener("htmx:after:swap", offerButtons);
  document.addEventListener("click", async (event) => {
    const button = event.target.closest("[data-copy]");
    if (!button) return;
    const done = await navigator.clipboard?.writeText(button.dataset.copy).then(() => true, () => false);
    if (done) button.textContent = button.dataset.done;
  });

  // Suggests results while somebody types. Without a chosen one, Enter searches as usual.
  const suggest = (form) => {
    const input = form.querySelector("input[type=search]");
    const list = form.appendChild(document.createElement("div"));
    const known = new Map();
    let timer = 0;
    const options = () => [...list.querySelectorAll("a")];
    const choose = (option) => {
      for (const one of options()) one.setAttribute("aria-selected", String(one === option));
      if (option) input.setAttribute("aria-activedescendant", option.id);
      else input.removeAttribute("aria-activedescendant");
    };
    const show = (found) => {
      list.replaceChildren();
      found.forEach((one, place) => {
        if (one.group !== found[place - 1]?.group) {
          const group = list.appendChild(document.createElement("div"));
          group.setAttribute("role", "group");
          group.setAttribute("aria-label", one.group);
          group.dataset.name = one.group;
        }
        const link = list.lastChild.appendChild(document.createElement("a"));
        Object.assign(link, { href: one.address, id: `${list.id}-${place}`, tabIndex: -1, role: "option" });
        link.append(Object.assign(document.createElement("bdi"), { textContent: one.words }));
        link.append(Object.assign(document.createElement("span"), { textContent: one.note }));
      });
      list.hidden = !found.length;
      input.setAttribute("aria-expanded", String(!list.hidden));
      choose(null);
    };
    const ask = async () => {
      const typed = input.value.trim();
      if (typed.length < 2) return show([]);
      if (!known.has(typed)) {
        const answer = await fetch(`${form.dataset.suggest}?q=${encodeURIComponent(typed)}`).catch(() => null);
        known.set(typed, answer?.ok ? await answer.json() : []);
      }
      if (input.value.trim() === typed && document.activeElement === input) show(known.get(typed));
    };
    Object.assign(list, { id: `${input.id}-found`, className: "found", role: "listbox", hidden: true });
    list.setAttribute("aria-label", input.labels[0].textContent);
    Object.assign(input, { role: "combobox", ariaAutoComplete: "list", ariaExpanded: "false" });
    input.setAttribute("aria-controls", list.id);
    input.addEventListener("input", () => { clearTimeout(timer); timer = setTimeout(ask, 150); });
    input.addEventListener("keydown", (event) => {
      const all = options();
      const now = all.findIndex((one) => one.getAttribute("aria-selected") === "true");
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (event.key === "Escape" && !list.hidden) show([]);
      else if (event.key === "Enter" && now >= 0) all[now].click();
      else if (step && all.length) choose(all[(now + step + (now < 0 && step < 0) + all.length) % all.length]);
      else return;
      event.preventDefault();
    });
    form.addEventListener("focusout", (event) => { if (!form.contains(event.relatedTarget)) show([]); });
  };

  const begin = () => {
    document.querySelectorAll("form[data-suggest]").forEach(suggest);
    const chooser = document.querySelector(".theme");
    if (chooser) { chooser.hidden = false; theme(doc.dataset.theme); }
    offerButtons();
    announce();
    forgetLostRefresh();
    refresh();
  };
  if (document.readyState === "loading") document.addEventListener("DOMContentLoaded", begin);
  else begin();
})();
