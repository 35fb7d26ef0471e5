"use strict";
// The preview's domains come from the columns that were read. A list is not saved while other columns are ticked.
(() => {
  const button = document.querySelector("[data-unread-columns]");
  const boxes = [...document.querySelectorAll("#columns [type=checkbox]")];
  button.addEventListener("click", () => {
    const isChanged = boxes.some((box) => box.checked !== box.defaultChecked);
    button.setCustomValidity(isChanged ? button.dataset.unreadColumns : "");
  });
})();
