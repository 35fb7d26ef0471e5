"use strict";
// Rows for deciding fill, and take their answer, in place. Everything works without it.
(() => {
  const form = document.querySelector("form[data-deciding]");
  const list = document.getElementById("decisions");
  const headers = { "HX-Request": "true" };
  const [SOON, SELDOM] = [2000, 60000];
  const shown = new Map([...list.children].map((row) => [row.id, row.innerHTML]));
  let [wait, timer, turn] = [SOON, 0, 0];

  const isInUse = (element) => element.matches(":focus-within, :has(:checked, [open], [data-marked]:not([hidden]))");

  // Once somebody works on the rows, none moves or goes, so that no click hits the wrong one.
  const fill = (rows) => {
    const isStill = list.matches(":hover") || isInUse(list);
    const next = rows.map((row) => {
      const old = document.getElementById(row.id);
      if (old && (shown.get(row.id) === row.innerHTML || isInUse(old) || old.matches(":hover"))) return old;
      shown.set(row.id, row.innerHTML);
      wait = SOON;
      if (old) old.replaceWith(row);
      else list.append(row);
      return row;
    });
    const ids = (some) => [...some].map((row) => row.id).join();
    if (!isStill && ids(next) !== ids(list.children)) list.replaceChildren(...next);
  };

  const update = async () => {
    clearTimeout(timer);
    const mine = ++turn;
    const response = document.hidden ? null : await fetch(location.href, { headers }).catch(() => null);
    const page = response?.ok && new DOMParser().parseFromString(await response.text(), "text/html");
    if (mine !== turn) return;
    wait = Math.min(wait * 1.25, SELDOM);
    if (page && page.getElementById(list.id)) {
      for (const part of document.querySelectorAll("[data-live]")) {
        const fresh = page.getElementById(part.id);
        if (fresh && fresh.innerHTML !== part.innerHTML && !isInUse(part)) part.replaceWith(fresh);
      }
      fill([...page.getElementById(list.id).children]);
    }
    timer = setTimeout(update, wait);
  };

  form.addEventListener("submit", async (event) => {
    const button = event.submitter;
    const answers = button?.closest("[data-whole], [data-marked]");
    if (!answers || form.dataset.refused) return;
    event.preventDefault();
    const body = new URLSearchParams(new FormData(form, button));
    const response = await fetch(form.action, { method: "POST", headers, body, redirect: "manual" }).catch(() => null);
    if (response?.status !== 204) {
      form.dataset.refused = "true"; // sent as a plain form, it leads to the page that says why
      return form.requestSubmit(button);
    }
    const [whole, marked] = answers.parentElement.querySelectorAll("[data-whole], [data-marked]");
    const { says } = button.dataset;
    marked.querySelector("b").textContent = says ?? "";
    [whole.hidden, marked.hidden] = [Boolean(says), !says];
    answers.closest("li").querySelectorAll(":checked").forEach((box) => { box.checked = false; });
    (says ? marked : whole).querySelector("button").focus({ preventScroll: true });
    update();
  });

  document.addEventListener("visibilitychange", update);
  timer = setTimeout(update, wait);
})();
