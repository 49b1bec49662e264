// Runs before the first paint. It is a classic script in old syntax, so that it also runs where the modules do not.

var isServed = location.protocol !== "file:";
var canRunPython = isServed && ["WebAssembly", "Worker", "OffscreenCanvas", "DecompressionStream"].every(function (name) {
  return Boolean(window[name]);
}) && CSS.supports("selector(:has(a))"); // The style sheets depend on it, and Firefox added it last.
document.documentElement.className += canRunPython ? " supported" : " unsupported";

if (!isServed) {
  addEventListener("DOMContentLoaded", function () {
    document.getElementById("unsupported").textContent =
      "A browser cannot run this page from a file. Serve its directory with: python -m glassraft.site serve DIR";
  });
}

// A link to a lesson should not show the landing page until the modules have loaded.
if (canRunPython && location.hash.length > 1) document.documentElement.className += " deep-link";
