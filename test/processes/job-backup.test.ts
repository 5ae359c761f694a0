// A save waits while a worker finishes and moves jobs. The restored queue is the one from before.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { findCluster } from '../../src/cli/backup/member-source.ts'
import { ClientArguments, connectionFlags } from '../../src/cli/shared/client-arguments.ts'
import { connect, type Jobs } from '../../src/index.ts'
import type { ClusterSource } from '../../src/server/backup/files/index.ts'
import { saveInDirectory } from '../../src/server/backup/files/save.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessCluster, planCluster, startProgram, temporaryDirectory } from './harness.ts'
import { serveAllProtocols } from './released.ts'

type Interruption = (source: ClusterSource, meanwhile: () => Promise<unknown>) => ClusterSource

const commandMs = 120_000
const interruptions: Readonly<Record<string, Interruption>> = {
  'after the keys are saved': (source, meanwhile) => ({
    ...source,
    async *cut() {
      for await (const part of source.cut?.() ?? []) {
        if (part.rows.length > 0) await meanwhile()
        yield part
      }
    },
  }),
  'before the records are saved': (source, meanwhile) => ({
    ...source,
    async *read(...range) {
      await meanwhile()
      yield* source.read(...range)
    },
  }),
}

for (const [moment, interrupted] of Object.entries(interruptions))
  test(`a backup has the jobs that a worker takes ${moment}`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await planCluster(t, 3)
    for (const node of cluster.nodes) await serveAllProtocols(node)
    await cluster.start()
    const jobs = queueOf(t, cluster)
    await jobs.add('done', { id: 'done' })
    assert.deepEqual(await runAll(jobs), ['done'])
    await jobs.add('unique', { id: 'unique' })
    await jobs.add('delayed', { delayMs: 2_000 })

    const flags = ['--endpoints', cluster.endpoints.join()]
    const saved = await findCluster(new ClientArguments(flags, connectionFlags, {}))
    const backup = join(temporaryDirectory(t), 'backup')
    let running: Promise<string[]> | undefined
    const source = interrupted(saved.source, () => {
      running ??= runAll(jobs)
      return running
    })
    await saveInDirectory({ ...saved, source }, backup)
    assert.deepEqual(await running, ['delayed', 'unique'])
    await cluster.stop(true)

    const restored = queueOf(t, await restore(t, backup))
    assert.deepEqual(await runAll(restored), ['delayed', 'unique'])
    assert.equal((await restored.get('unique'))?.state, 'finished')
  })

function queueOf(t: TestContext, { endpoints }: ProcessCluster): Jobs<string> {
  const client = connect(endpoints)
  t.after(() => client.close())
  return client.jobs<string>('mail')
}

/** Returns the jobs that have run at least once. */
async function runAll(jobs: Jobs<string>): Promise<string[]> {
  const ran = new Set<string>()
  const worker = await jobs.work(({ data }) => ran.add(data))
  const isEmpty = async (): Promise<true | undefined> =>
    Object.values(await jobs.counts()).every((count) => count === 0) || undefined
  await eventually('empty queue', isEmpty, commandMs)
  await worker.stop()
  return [...ran].sort()
}

async function restore(t: TestContext, backup: string): Promise<ProcessCluster> {
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const peers = [`--initial-cluster=n1=${node.peerUrl}`, `--initial-advertise-peer-urls=${node.peerUrl}`]
  const command = startProgram([
    'backup',
    'restore',
    backup,
    '--name=n1',
    `--data-dir=${node.directory}`,
    ...peers,
  ])
  assert.equal((await command.ended(commandMs)).code, 0, command.stderr)
  await serveAllProtocols(node)
  await node.startReady()
  return cluster
}
