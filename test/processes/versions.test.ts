// An operator can tell which build each node runs, also in the middle of an upgrade.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import type { ClusterReport } from '../../src/server/console/index.ts'
import { freePorts } from '../support/ports.ts'
import { headOf } from '../support/repository.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, runToEnd } from './harness.ts'
import { presentTree, previousRelease, releasedBuild } from './released.ts'

const { version }: { version: string } = JSON.parse(readFileSync(join(presentTree, 'package.json'), 'utf8'))

test('--version adds the commit below the lines that scripts read', async () => {
  const lines = (await quorate('--version')).replace(/-dirty$/, '').split('\n')
  assert.deepEqual(lines, [
    'etcd Version: 3.6.6',
    `quorate Version: ${version}`,
    'Quorate is an independent program that serves the API of this etcd version.',
    `quorate Commit: ${headOf(presentTree)}`,
  ])
})

test('each node shows with its build: a voter, a learner, a data node, an older one and one that is down', async (t) => {
  if (isLeftOut(t)) return
  const commit = /Commit: (.*)/.exec(await quorate('--version'))?.[1]
  const token = '--join-token=for-a-test-of-versions'
  const cluster = await planCluster(t, 1, [token])
  const voter = cluster.node(0)
  const add = async (name: string, ...flags: string[]): Promise<ProcessNode> => {
    const node = new ProcessNode(name, join(cluster.directory, name), await freePorts(3), [token, ...flags])
    cluster.nodes.push(node)
    return node
  }
  const consoleShows = (...rows: string[]): Promise<boolean> =>
    eventually('builds in the console', async () => {
      const { builds = [] }: ClusterReport = JSON.parse(
        (await voter.http('/page/status', voter.clientPort)).text,
      )
      const shown = builds.map(
        (node) => `${node.role} ${node.isUp ? 'up' : 'down'} ${node.version} ${node.commit}`,
      )
      assert.deepEqual(shown.toSorted(), rows.toSorted())
      return true
    })
  const present = `${version} ${commit}`
  const previous = `${previousRelease.version} ${previousRelease.commit}`
  const oldBuild = await releasedBuild(previousRelease)
  const restartWith = async (node: ProcessNode, build: ProcessNode['build']): Promise<void> => {
    await node.end('SIGTERM')
    node.build = build
    await node.startReady()
  }

  // One node always runs the previous release, so that the cluster version lets another one go back to it.
  await restartWith(voter, oldBuild)
  const dataNode = await add('d1', `--join=${voter.peerUrl}`, '--roles=redis')
  await restartWith(dataNode, oldBuild)
  await restartWith(voter, undefined)
  const status = JSON.parse((await voter.http('/status')).text)
  assert.deepEqual([status.version, status.quorateVersion, status.quorateCommit], ['3.6.6', version, commit])

  const learner = await add('n2', '--initial-cluster-state=existing')
  learner.flags = [...learner.flags, `--initial-cluster=n1=${voter.peerUrl},n2=${learner.peerUrl}`]
  await voter.must('memberAdd', { peerURLs: [learner.peerUrl], isLearner: true })
  await consoleShows(`voter up ${present}`, 'learner down undefined undefined', `data up ${previous}`)
  await learner.startReady()
  await consoleShows(`voter up ${present}`, `learner up ${present}`, `data up ${previous}`)

  // A node that goes back to the previous release must not keep the commit that it has told before.
  await restartWith(learner, oldBuild)
  await restartWith(dataNode, undefined)
  await consoleShows(`voter up ${present}`, `learner up ${previous}`, `data up ${present}`)
  await dataNode.end('SIGKILL')
  await consoleShows(`voter up ${present}`, `learner up ${previous}`, `data down ${present}`)

  const endpoints = `--endpoints=${voter.endpoint}`
  const table = (await quorate('members', endpoints)).split('\n', 4).map((line) => line.split(/ +/))
  assert.deepEqual(
    table.map((words) => [words[1], ...words.slice(-2)].join(' ')),
    ['NAME VERSION COMMIT', `n1 ${present}`, `n2 ${previous}`, `d1 ${present}`],
  )
  for (const command of ['members', 'status']) {
    const rows = (await quorate(command, '--json', endpoints)).split('\n').map((line) => JSON.parse(line))
    assert.deepEqual(
      rows.map((row) => `${row.name} ${row.quorateVersion} ${row.quorateCommit}`),
      [`n1 ${present}`, `n2 ${previous}`, `d1 ${present}`],
    )
  }
  await eventually('commit of another node in the status of the older one', async () => {
    const { members } = await learner.status()
    return JSON.stringify(members).includes(JSON.stringify({ name: 'commit', value: commit })) || undefined
  })
})

async function quorate(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runToEnd(args)
  assert.equal(code, 0, stderr)
  return stdout.trim()
}
