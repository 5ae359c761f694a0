import type { Spool } from '../../src/server/backup/increments/index.ts'

export function memorySpool(): Spool {
  const series = new Map<string, Uint8Array[]>()
  return {
    append: (name, chunk) => void series.getOrInsert(name, []).push(chunk),
    clear: (name) => void series.delete(name),
    read: (name) => series.get(name) ?? [],
  }
}
