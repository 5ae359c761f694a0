// Loaded into each process of a node. For each connection to its socket, it collects the garbage and tells the bytes that remain.
const { createServer } = require('node:net')
const { isMainThread } = require('node:worker_threads')

function liveBytes() {
  globalThis.gc()
  // The next collection waits until the buffers that the first has found dead are freed.
  globalThis.gc({ type: 'minor' })
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

if (isMainThread) {
  createServer((socket) => socket.on('error', () => undefined).end(String(liveBytes())))
    .listen(`\0ageing-${process.pid}`)
    .unref()
}
