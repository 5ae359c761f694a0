// Tells each connection how many bytes this process has allocated. V8's own `total_allocated_bytes` would not do: it counted five
// times as much for a lone write as the heap profiler did.
import { createServer } from 'node:net'
import { GCProfiler, getHeapStatistics } from 'node:v8'
import { isMainThread } from 'node:worker_threads'
import { socketOf } from './allocations.ts'

const profiler = new GCProfiler()
let freedBytes = 0

function allocatedBytes(): number {
  const { statistics } = profiler.stop()
  const usedBytes = getHeapStatistics().used_heap_size
  profiler.start()
  for (const { beforeGC, afterGC } of statistics)
    freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
  return usedBytes + freedBytes
}

if (isMainThread) {
  profiler.start()
  createServer((socket) => socket.end(`${allocatedBytes()}`))
    .listen(socketOf(process.pid))
    .unref()
}
