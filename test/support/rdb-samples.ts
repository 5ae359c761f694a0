// RDB files that real servers saved after the same commands, and helpers to make and read others.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { bytesFromLatin1 } from '../../src/base/util/index.ts'
import { Crc64 } from '../../src/redis/rdb/crc64.ts'
import { type FileItem, Input, readFile } from '../../src/redis/rdb/index.ts'

export const sampleServers: readonly string[] = [
  'redis-6.2',
  'redis-7.0',
  'redis-7.4',
  'redis-8.8',
  'valkey-9.1',
]

export function samplePath(server: string): string {
  return join(import.meta.dirname, '../../src/redis/rdb/testdata', `${server}.rdb`)
}

export function sampleFile(server: string): Uint8Array {
  return readFileSync(samplePath(server))
}

export function withChecksum(text: string): string {
  const crc = new Crc64()
  crc.add(bytesFromLatin1(text))
  return text + crc.text
}

/** The items of a file that arrives in chunks of this size. */
export function itemsOf(file: Uint8Array, chunkSize: number = file.length): readonly FileItem[] {
  const items: FileItem[] = []
  const input = new Input()
  let at = 0
  for (const _ of readFile(input, (item) => items.push(item))) {
    if (!input.isStarved) continue
    if (at >= file.length) input.end()
    else input.push(file.subarray(at, at + chunkSize))
    at += chunkSize
  }
  return items
}
