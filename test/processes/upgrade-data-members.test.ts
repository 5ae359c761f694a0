// A data member and a voter, of which one or both have run an earlier release.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { freePorts } from '../support/ports.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, runToEnd } from './harness.ts'
import { chosenReleases, previousRelease, releasedBuild } from './released.ts'

/** The build under test. */
const present = undefined

async function startPair(
  t: TestContext,
  voterBuild: ProcessNode['build'],
  memberBuild: ProcessNode['build'],
) {
  const cluster = await planCluster(t, 1)
  const voter = cluster.node(0)
  const [voterPort = 0, memberPort = 0, ...ports] = await freePorts(5)
  const listen = (port: number): string => `--listen-redis-urls=redis://127.0.0.1:${port}`
  voter.flags = [...voter.flags, listen(voterPort)]
  const flags = [`--join=${voter.peerUrl}`, listen(memberPort)]
  const member = new ProcessNode('d1', join(cluster.directory, 'd1'), ports, flags)
  cluster.nodes.push(member)

  const members = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await runToEnd(['members', ...words, '--endpoints', voter.endpoint])
    assert.equal(code, 0, stderr)
    return stdout
  }
  const restart = async (node: ProcessNode, build: ProcessNode['build']): Promise<void> => {
    await node.end('SIGTERM')
    node.build = build
    await node.startReady()
  }
  const run = async (node: ProcessNode, ...lines: readonly string[]): Promise<string> => {
    const client = await connectLines(node === voter ? voterPort : memberPort)
    return await client.run(...lines).finally(() => client.close())
  }
  const replies = (node: ProcessNode, line: string, reply: RegExp): Promise<boolean> =>
    eventually(`${line} at ${node.name}`, async () => {
      assert.match(await run(node, line), reply)
      return true
    })
  const copiesUser = async (name: string): Promise<void> => {
    const body = JSON.stringify({ name, password: 'secret' })
    const url = `http://127.0.0.1:${voter.clientPort}/v3/auth/user/add`
    await eventually(`${name} at the voter`, async () => {
      const response = await fetch(url, { method: 'POST', body })
      assert.equal(response.status, 200, await response.text())
      return true
    })
    await replies(member, `AUTH ${name} secret`, /OK/)
  }

  await restart(voter, voterBuild)
  await members('add', member.peerUrl)
  await restart(member, memberBuild)
  return { voter, member, members, restart, run, replies, copiesUser }
}

test('a data member gets users, changes settings and moves, whether it or its voter is upgraded first', async (t) => {
  if (isLeftOut(t)) return
  const old = await releasedBuild(previousRelease)
  const { voter, member, members, restart, run, replies, copiesUser } = await startPair(t, old, present)
  const works = async (user: string, hz: number, build: ProcessNode['build']): Promise<void> => {
    await member.end('SIGTERM')
    member.peerPort = (await freePorts(1))[0] ?? 0
    await restart(member, build)
    await eventually('the new address', async () => (await members()).includes(member.peerUrl) || undefined)
    await copiesUser(user)
    await replies(member, `CONFIG SET hz ${hz}`, /OK/)
    await replies(voter, 'CONFIG GET hz', new RegExp(`${hz}`))
    assert.equal(await run(member, `SET ${user} yes`), '+OK')
    await replies(voter, `GET ${user}`, /yes/)
  }
  await works('ann', 21, present)
  await works('bob', 22, old)
  await restart(voter, present)
  await works('eve', 23, old)
  await works('joe', 24, present)

  assert.equal(await run(member, 'SET last yes'), '+OK')
  await members('remove', 'd1')
  assert.equal((await member.ended()).code, 5)
  assert.equal(await run(voter, 'GET last'), '$3 yes')
})

test('a data member that is rolled back serves no outdated users, and its next upgrade keeps the new ones', async (t) => {
  if (isLeftOut(t)) return
  const old = await releasedBuild(previousRelease)
  const { voter, member, restart, run, copiesUser } = await startPair(t, old, old)
  await copiesUser('ann')
  await restart(member, present)
  await copiesUser('bob')
  for (const node of [voter, member]) await node.end('SIGTERM')
  member.build = old
  member.start()
  assert.notEqual((await member.ended(120_000)).code, 0)
  assert.match(member.program.stderr, /no member of the cluster has told this one/)

  await voter.startReady()
  await member.startReady()
  await copiesUser('eve')
  await voter.end('SIGTERM')
  await restart(member, present)
  for (const user of ['ann', 'bob', 'eve']) assert.match(await run(member, `AUTH ${user} secret`), /OK/)
})

for (const release of chosenReleases.filter(({ features }) => features.includes('redis'))) {
  test(`a data member of ${release.commit} is upgraded after a kill, and serves alone`, async (t) => {
    if (isLeftOut(t)) return
    const old = await releasedBuild(release)
    const { voter, member, restart, run, replies, copiesUser } = await startPair(t, old, old)
    // The oldest releases take writes before they have copied the data, and the present one would then reply `LOADING`. A lock
    // needs the vote of the member, which it gives only after the copy.
    await replies(member, 'SET lock held NX', /^(\+OK|\$-1)$/)
    await replies(member, 'SET before yes', /OK/)
    await copiesUser('ann')
    for (const node of [member, voter]) await node.end('SIGKILL')

    await restart(member, present)
    assert.match(member.program.stderr, /member-entries-migrated/)
    await member.end('SIGKILL')
    await member.startReady()
    assert.equal(await run(member, 'AUTH ann secret', 'GET before', 'SET alone yes'), '+OK $3 yes +OK')

    await restart(voter, present)
    await replies(voter, 'GET alone', /yes/)
    await copiesUser('bob')
  })
}
