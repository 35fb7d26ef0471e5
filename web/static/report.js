"use strict";
// The report follows its form, and is printed or linked only once it has caught up. Each update
// also saves the form: see web/reports/saving.py. Everything works without this script.
(() => {
  const byId = (id) => document.getElementById(id);
  const form = byId("choices");
  if (!form) return;
  const state = document.documentElement.dataset;
  const [AFTER_CLICK, AFTER_TYPING, WHILE_TYPING, AFTER_FAILURE] = [150, 900, 3000, 10000];
  const KEEPALIVE_BYTES = 60000; // a larger request cannot outlive its page
  const TEXTS = "textarea, input:not([type])";
  const OF_PERIOD = "#comment, .reword textarea, #lead, [name=confirmed]";
  const changed = new Set(); // fields that the server has not been sent yet, in the order of the edits
  const unsaved = new Set(); // those that it was sent, but has not saved
  let [timer, deadline, latest, isLeaving, isSubmitted] = [0, 0, Promise.resolve(), false, false];
  state.report = "current";
  form.autocomplete = "off"; // or Back would put old text over what was saved since

  const tell = (status) => {
    state.saving = status;
    for (const one of byId("saving").children) one.hidden = one.dataset.when !== status;
  };
  tell(byId("saving").dataset.status);

  // A row is reworded from its own sentence, which counts only once it is changed.
  const suggested = new WeakMap();
  const isSuggestion = (field) => field.value === suggested.get(field);
  form.addEventListener("click", (event) => {
    const field = event.target.matches(".reword:not([open]) summary") && event.target.nextElementSibling;
    if (!field) return;
    event.preventDefault();
    field.parentElement.open = true;
    if (!field.value) suggested.set(field, (field.value = field.placeholder));
    field.focus();
  });
  form.addEventListener("formdata", ({ formData }) => {
    for (const field of form.querySelectorAll(".reword textarea")) {
      if (isSuggestion(field)) formData.delete(field.name);
    }
    const first = [...unsaved, ...changed].find((one) => one.matches(`[type=date], ${OF_PERIOD}`));
    if (first?.matches(OF_PERIOD)) formData.set("typed_before_dates", "");
  });

  const setHidden = (page, name, value) => {
    for (const old of [...page.getElementsByName(name)]) old.remove();
    const field = Object.assign(page.createElement("input"), { type: "hidden", name, value });
    page.getElementById("as-shown").append(field);
  };

  // What was typed while the response was on its way wins over the response. Such a text continues
  // the one that was sent, and not the response's, which may come from another tab.
  const keepChanges = (page, sent, isSaved) => {
    for (const field of changed) {
      const fresh = page.getElementById(field.id);
      if (field.matches(TEXTS) && field.name !== "rivals") {
        if (isSaved) setHidden(page, `was_${field.name}`, sent.get(field.name) ?? "");
        if (!fresh) setHidden(page, field.name, field.value);
      }
      if (!fresh) continue;
      if (field.type === "checkbox") fresh.defaultChecked = field.checked;
      else if (!field.options) fresh.defaultValue = field.value;
      else for (const one of fresh.options) one.defaultSelected = one.value === field.value;
    }
  };

  const show = async (page, sent, isSaved) => {
    keepChanges(page, sent, isSaved);
    document.title = page.title;
    const focused = document.activeElement;
    await htmx.swap({ sourceElement: form, target: form, swap: "innerMorph",
      text: page.getElementById(form.id).innerHTML });
    for (const box of form.querySelectorAll("[type=checkbox]")) box.checked = box.defaultChecked;
    for (const one of form.querySelectorAll("option")) one.selected = one.defaultSelected;
    for (const field of form.querySelectorAll(TEXTS)) {
      const isKept = changed.has(field) || (isSuggestion(field) && !field.defaultValue);
      if (!isKept && field.value.trim() !== field.defaultValue.trim()) field.value = field.defaultValue;
    }
    // An edit can move its row, even among the folded ones, and the author's cursor goes along.
    focused.closest(".changes > details li")?.closest("details").toggleAttribute("open", true);
    if (document.activeElement === document.body) focused.focus({ preventScroll: true });
  };

  // Reloading must show the period that the form has now.
  const followPeriod = (sent) => {
    const period = form.elements.draft_of.value;
    if (period === sent.get("draft_of")) return;
    history.replaceState(null, "", `${form.action}?${new URLSearchParams({ client: sent.get("client"), period })}`);
  };

  const post = async (body) => {
    const keepalive = String(body).length < KEEPALIVE_BYTES;
    const signal = AbortSignal.timeout(60000);
    const response = await fetch(form.action, { method: "POST", body, signal, keepalive });
    return new DOMParser().parseFromString(await response.text(), "text/html");
  };

  // After a new sign-in, the refusal of the old token brings a new one.
  const postWithToken = async (body) => {
    const page = await post(body);
    const token = page.querySelector("#unsent[data-cause=expired] [name=csrf_token]")?.value;
    if (!token) return page;
    for (const field of document.getElementsByName("csrf_token")) field.value = token;
    body.set("csrf_token", token);
    return post(body);
  };

  const fail = (page) => {
    const reason = page?.querySelector("#main > h1 + p");
    byId("saving-error").textContent = reason?.textContent ?? "";
    state.report = "failed";
    if (page?.querySelector("#unsent[data-cause=signed-out]")) tell("signed-out");
    else tell(reason ? "error" : "unreachable");
    updateIn(AFTER_FAILURE);
  };

  const send = async () => {
    if (state.report === "current") return;
    const body = new URLSearchParams(new FormData(form));
    for (const field of changed) unsaved.add(field);
    changed.clear();
    deadline = 0;
    try {
      const page = await postWithToken(body);
      const status = page.getElementById("saving")?.dataset.status;
      if (!status) return fail(page);
      await show(page, body, status === "saved");
      if (status === "saved") {
        unsaved.clear();
        followPeriod(body);
      }
      state.report = changed.size ? "stale" : "current";
      tell(changed.size ? "saving" : status);
    } catch {
      fail();
    }
  };

  const update = () => {
    clearTimeout(timer);
    return (latest = latest.then(send));
  };
  const updateIn = (milliseconds) => {
    clearTimeout(timer);
    timer = setTimeout(update, milliseconds);
  };

  const print = async () => {
    await update();
    await Promise.allSettled([...document.images].map((image) => image.decode()));
    if (state.report === "stale") return print();
    if (state.report === "current" && document.querySelector(".report")) window.print();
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
    if (state.report !== "failed") {
      state.report = "stale";
      tell("saving");
    }
    isSubmitted = false;
    deadline ||= Date.now() + WHILE_TYPING;
    const pause = target.matches("select, [type=checkbox]") ? AFTER_CLICK : AFTER_TYPING;
    updateIn(Math.min(pause, deadline - Date.now()));
  });

  // No button leaves the page while an update fails: the status says why.
  form.addEventListener("submit", async (event) => {
    const button = event.submitter;
    const stays = button?.name === "print" || button?.matches(".updates");
    isSubmitted = isLeaving || (!stays && state.report === "current");
    if (isSubmitted) return;
    event.preventDefault();
    if (button?.name === "print") return print();
    const [name, value, seen] = [button?.name, button?.value, form.elements.seen.value];
    await update();
    if (stays || state.report === "failed") return;
    clearTimeout(timer); // of the first click, if there were two
    timer = setTimeout(() => {
      // The update may have given the pressed button's place to another one.
      const same = [...form.elements].find((one) => one.name === name && one.value === value);
      // Nobody has read that update, so a link must also agree with the report before it.
      form.elements.seen.value += ` ${seen}`;
      isLeaving = true;
      form.requestSubmit(name ? same : button);
      isLeaving = false;
    });
  });

  document.addEventListener("keydown", (event) => {
    if (event.key !== "p" || !(event.ctrlKey || event.metaKey) || state.report !== "stale") return;
    event.preventDefault();
    print();
  });

  // Save at once when the person leaves the tab, or comes back from signing in.
  document.addEventListener("visibilitychange", update);
  for (const name of ["focus", "online"]) {
    addEventListener(name, () => state.report === "failed" && update());
  }

  addEventListener("beforeunload", (event) => {
    if (isSubmitted || state.saving === "saved") return;
    update();
    event.preventDefault();
  });
})();
