"use strict";
// The report follows its form, and is printed or linked only once it has caught up.
// Everything works without it.
(() => {
  const byId = (id) => document.getElementById(id);
  const form = byId("choices");
  if (!form) return;
  const state = document.documentElement.dataset;
  const [AFTER_CLICK, AFTER_TYPING] = [150, 900];
  const changed = new Set(); // fields that the server has not been sent yet
  let [timer, latest, isLeaving] = [0, Promise.resolve(), false];
  state.report = "current";

  // What was typed while the response was on its way wins over the response.
  const keepChanges = (page) => {
    for (const field of changed) {
      const fresh = page.getElementById(field.id);
      if (!fresh) continue;
      if (field.type === "checkbox") fresh.defaultChecked = field.checked;
      else if (!field.options) fresh.defaultValue = field.value;
      else for (const one of fresh.options) one.defaultSelected = one.value === field.value;
    }
  };

  const show = async (page) => {
    keepChanges(page);
    document.title = page.title;
    byId("preview").replaceWith(page.getElementById("preview"));
    await htmx.swap({ sourceElement: form, target: form, swap: "innerMorph",
      text: page.getElementById(form.id).innerHTML });
    for (const box of form.querySelectorAll("[type=checkbox]")) box.checked = box.defaultChecked;
    for (const one of form.querySelectorAll("option")) one.selected = one.defaultSelected;
  };

  const send = async () => {
    if (state.report === "current") return;
    const body = new URLSearchParams(new FormData(form));
    changed.clear();
    try {
      const signal = AbortSignal.timeout(60000);
      const response = await fetch(form.action, { method: "POST", body, signal });
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      if (!page.getElementById("preview")) throw new Error("the response has no report");
      await show(page);
      state.report = changed.size ? "stale" : "current";
    } catch {
      state.report = "failed";
    }
  };

  const update = () => {
    clearTimeout(timer);
    return (latest = latest.then(send));
  };

  const print = async () => {
    await update();
    await Promise.allSettled([...document.images].map((image) => image.decode()));
    if (state.report === "stale") return print();
    if (state.report === "current" && document.querySelector(".sheet")) window.print();
  };

  // A proxy may refuse a large file with a page of its own, so such a file is not sent.
  const checkSize = (field) => {
    const isLarge = field.files[0]?.size > Number(field.dataset.most);
    byId("logo-too-large").hidden = !isLarge;
    if (isLarge) field.value = "";
  };

  document.addEventListener("input", ({ target }) => {
    if (target.form !== form) return;
    if (target.files) return checkSize(target);
    changed.add(target);
    state.report = "stale";
    clearTimeout(timer);
    timer = setTimeout(update, target.matches("select, [type=checkbox]") ? AFTER_CLICK : AFTER_TYPING);
  });

  // A row is reworded from its own sentence, which counts only once it is changed.
  const suggested = new WeakMap();
  form.addEventListener("click", ({ target }) => {
    const field = target.matches(".reword:not([open]) summary") && target.nextElementSibling;
    if (field && !field.value) suggested.set(field, (field.value = field.placeholder));
  });
  form.addEventListener("formdata", ({ formData }) => {
    for (const field of form.querySelectorAll(".reword textarea")) {
      if (field.value === suggested.get(field)) formData.delete(field.name);
    }
  });

  // After a failed update the form is sent as it is, which leads to the page that says why.
  form.addEventListener("submit", async (event) => {
    const button = event.submitter;
    if (isLeaving || state.report === "failed") return;
    const stays = button?.name === "print" || button?.matches(".updates");
    if (!stays && state.report === "current") return;
    event.preventDefault();
    if (button?.name === "print") return print();
    await update();
    if (stays) return;
    clearTimeout(timer); // of the first click, if there were two
    timer = setTimeout(() => {
      isLeaving = true;
      form.requestSubmit(button);
      isLeaving = false;
    });
  });

  document.addEventListener("keydown", (event) => {
    if (event.key !== "p" || !(event.ctrlKey || event.metaKey) || state.report !== "stale") return;
    event.preventDefault();
    print();
  });

  // After Back, a browser restores what was typed, but may show the report as it first was.
  addEventListener("pageshow", () => {
    if (performance.getEntriesByType("navigation")[0]?.type !== "back_forward") return;
    state.report = "stale";
    timer = setTimeout(update, AFTER_CLICK);
  });
})();
