// The first start prints the site's address with #demo=<password>. A fragment reaches no server or log.
function fillInDemoPassword() {
  const given = location.hash.match(/^#demo=([\w-]+)$/);
  if (!given) return;
  const form = document.getElementById("demo-sign-in");
  form.password.value = given[1];
  form.password.type = "hidden";
  form.querySelector("label")?.remove();
  form.closest("details").open = true;
  history.replaceState(null, "", location.pathname + location.search);
}

fillInDemoPassword();
addEventListener("hashchange", fillInDemoPassword);
