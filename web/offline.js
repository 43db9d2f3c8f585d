// The service worker. It stores all files of one build together and serves only those, so that the page works offline and never
// mixes two builds. scripts/web fills in the build's hash and the list of files; a new hash makes browsers fetch the new build,
// which takes over once all pages of the old one are closed.

const BUILD = '%BUILD%';
const FILES = ['%FILES%'];

// Several playgrounds may share an origin, and with it the names of caches.
const PREFIX = `quorate ${registration.scope} `;
const CACHE = PREFIX + BUILD;

oninstall = (event) => event.waitUntil((async () => {
  // Revalidation keeps files of the previous build out, and costs no second download of unchanged ones.
  await (await caches.open(CACHE)).addAll(FILES.map((file) => new Request(file, { cache: 'no-cache' })));
})());

onactivate = (event) => event.waitUntil((async () => {
  const outdated = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all(outdated.map((name) => caches.delete(name)));
  await clients.claim();
})());

onfetch = (event) => event.respondWith((async () => {
  const url = new URL(event.request.url);
  if (url.pathname.endsWith('/')) url.pathname += 'index.html';
  return await caches.match(url, { cacheName: CACHE, ignoreSearch: true, ignoreVary: true }) ?? fetch(event.request);
})());
