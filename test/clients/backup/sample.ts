// Commands and nodes for the suites of this folder.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import {
  eventually,
  type ProcessNode,
  planCluster,
  startProgram,
  temporaryDirectory,
} from '../../processes/harness.ts'
import { serveAllProtocols } from '../../processes/released.ts'

export type Ports = Awaited<ReturnType<typeof serveAllProtocols>>

export const deadlineMs = 180_000
/** The bundle, because it loads the client for S3 in a way of its own. Run `npm run build` first. */
export const build = 'dist/quorate.cjs'

export async function attempt(
  args: readonly string[],
  environment: Record<string, string> = {},
): Promise<{ code: number | null; text: string }> {
  const program = startProgram(args, environment, [], build)
  const { code } = await program.ended(deadlineMs)
  const text = program.stdout + program.stderr
  assert.doesNotMatch(text, /hush/, 'a credential is shown')
  return { code, text }
}

export async function quorate(...args: string[]): Promise<string> {
  const { code, text } = await attempt(args)
  assert.equal(code, 0, `${args.join(' ')}: ${text}`)
  return text
}

/** A new file with a key or a password. */
export function secretFile(t: TestContext, text: string = randomBytes(32).toString('hex')): string {
  const path = join(temporaryDirectory(t), 'secret')
  writeFileSync(path, text)
  return path
}

export async function planNode(
  t: TestContext,
  flags: readonly string[] = [],
): Promise<{ node: ProcessNode; ports: Ports }> {
  const node = (await planCluster(t, 1, flags)).node(0)
  node.build = build
  return { node, ports: await serveAllProtocols(node) }
}

export function restoreArguments(url: string, node: ProcessNode): string[] {
  return [
    ...['backup', 'restore', url, `--name=${node.name}`, `--data-dir=${node.directory}`],
    ...[`--initial-cluster=${node.name}=${node.peerUrl}`, `--initial-advertise-peer-urls=${node.peerUrl}`],
  ]
}

/** Appends a record to the topic `orders`. */
export function produce(value: string, flags: readonly string[]): void {
  execFileSync(process.execPath, [build, 'produce', 'orders', ...flags], {
    input: `${value}\n`,
    stdio: 'pipe',
    timeout: deadlineMs,
  })
}

/** Resolves when a voter knows that the continuous backup has all writes so far. */
export async function untilSaved(node: ProcessNode, metricsPort?: number): Promise<void> {
  const calledMs = Date.now()
  const isSaved = async (): Promise<true | undefined> => {
    const askedMs = Date.now()
    const [, seconds] =
      /^quorate_backup_age_seconds (.*)/m.exec((await node.http('/metrics', metricsPort)).text) ?? []
    const page = await (await fetch(`http://${node.endpoint}/page/status`)).text()
    return (askedMs - 1_000 * Number(seconds) > calledMs && page.includes('"ageSeconds"')) || undefined
  }
  await eventually('backup', isSaved, deadlineMs)
}
