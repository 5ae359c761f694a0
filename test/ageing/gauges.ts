// Measures processes, volumes and the store of the backup from outside.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, statfsSync, statSync } from 'node:fs'
import { connect } from 'node:net'
import { join, relative } from 'node:path'
import { text } from 'node:stream/consumers'
import { paginateListObjectsV2, type S3Client } from '@aws-sdk/client-s3'
import { anonymousBytes, processorMs, processTree } from '../support/processes.ts'
import { type AgeingNode, backupPrefix } from './nodes.ts'
import type { Sample } from './verdict.ts'

export type Reading = Omit<Sample, 'atMs'>
/** Process ids by name. */
export type Processes = Readonly<Record<string, number>>

/** The process of the backup is apart, because it moves between the nodes. */
export function processesOf({ pid: first }: AgeingNode): { own: Processes; backup: Processes } {
  const found = { own: {}, backup: {} }
  for (const pid of first === undefined ? [] : processTree(first)) {
    const words = unlessGone(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.split('\0') ?? []
    const isBackup = words.some((word) => word.endsWith('backup-worker.cjs'))
    const name = pid === first ? 'supervisor' : (words.at(-2) ?? '')
    if (isBackup) Object.assign(found.backup, { backup: pid })
    else Object.assign(found.own, { [name]: pid })
  }
  return found
}

/** Nothing if one of the processes has just ended. With `collects`, each process then collects its garbage. */
export async function readProcesses(
  subject: string,
  processes: Processes,
  collects: boolean,
): Promise<Reading[]> {
  const gauges = [
    ['resident memory', anonymousBytes],
    ['open files', (pid: number) => readdirSync(`/proc/${pid}/fd`).length],
    ['CPU time', processorMs],
    ...(collects ? [['live memory', liveBytes] as const] : []),
  ] as const
  const readings: Reading[] = []
  try {
    for (const [measure, read] of gauges) {
      const parts: Record<string, number> = {}
      for (const [name, pid] of Object.entries(processes)) parts[name] = await read(pid)
      readings.push({ subject, measure, value: Object.values(parts).reduce((a, b) => a + b, 0), parts })
    }
  } catch (error) {
    if (!isGone(error)) throw error
    return []
  }
  return readings.filter(({ value }) => value > 0)
}

/** For a node that has just become ready. Its supervisor reads no data, so it shows how fast the cores were during this start. */
export function readStart(node: AgeingNode, durationMs: number): Reading[] {
  const times = Object.entries(processesOf(node).own).map(([name, pid]) => [name, processorMs(pid)] as const)
  const parts = Object.fromEntries(times)
  const { supervisor = 0, ...withData } = parts
  assert.ok(supervisor > 0, `${node.name} has no supervisor`)
  const workMs = Object.values(withData).reduce((a, b) => a + b, 0)
  return [
    {
      subject: node.name,
      measure: 'restart time',
      value: durationMs / supervisor,
      parts: { durationMs, supervisor },
    },
    { subject: node.name, measure: 'restart work', value: workMs / supervisor, parts },
  ]
}

/** The file system also counts deleted files that are still open. */
export function readVolume({ name, volume, dataDirectory }: AgeingNode, withParts: boolean): Reading {
  const { blocks, bfree, bsize } = statfsSync(volume)
  const parts = withParts ? unlessGone(() => bytesByFolder(dataDirectory)) : undefined
  return { subject: name, measure: 'disk', value: (blocks - bfree) * bsize, ...(parts && { parts }) }
}

/** It scrapes all metrics, as Prometheus would, because they keep state of their own. */
export async function readBackupAge(node: AgeingNode): Promise<Reading[]> {
  const seconds = /^quorate_backup_age_seconds (.*)$/m.exec((await node.get('/metrics')).text)?.[1]
  return seconds === undefined ? [] : [{ subject: 'backup', measure: 'age', value: 1_000 * Number(seconds) }]
}

export async function readStore(client: S3Client): Promise<Reading> {
  const parts = { objects: 0 }
  let value = 0
  for await (const page of paginateListObjectsV2(
    { client },
    { Bucket: 'backups', Prefix: `${backupPrefix}/` },
  )) {
    for (const { Size = 0 } of page.Contents ?? []) value += Size
    parts.objects += page.KeyCount ?? 0
  }
  return { subject: 'backup', measure: 'store', value, parts }
}

/** probe.cjs is at the other end. */
async function liveBytes(pid: number): Promise<number> {
  return Number.parseInt(await text(connect(`\0ageing-${pid}`)), 10)
}

/** Folders whose names differ only in numbers count together. */
function bytesByFolder(directory: string): Record<string, number> {
  const parts: Record<string, number> = {}
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const folder = relative(directory, entry.parentPath).replace(/\/[\da-f-]+(?=\/|$)/g, '')
    const { blocks = 0 } = statSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false }) ?? {}
    parts[folder] = (parts[folder] ?? 0) + 512 * blocks
  }
  return parts
}

function unlessGone<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (!isGone(error)) throw error
    return undefined
  }
}

function isGone(error: unknown): boolean {
  return ['ENOENT', 'ESRCH', 'ECONNREFUSED', 'ECONNRESET'].includes(
    (error as NodeJS.ErrnoException).code ?? '',
  )
}
