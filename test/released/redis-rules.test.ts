// Users with ACL rules for Redis, from a file, in a cluster that also has a release without such rules.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { eventually, planCluster, runToEnd, temporaryDirectory } from '../processes/harness.ts'
import { releasedBuild, releases, serveAllProtocols } from '../processes/released.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { runCommand, type Server } from './sample.ts'

const release = releases.find(({ commit }) => commit === '8022855a') ?? assert.fail()

async function run({ redisPort }: Server, ...lines: readonly string[]): Promise<string> {
  const client = await connectLines(redisPort)
  client.send(`${lines.join('\r\n')}\r\nQUIT\r\n`)
  return (await client.closed()).replaceAll('\r\n', ' ')
}

function until(server: Server, replies: RegExp, ...lines: readonly string[]): Promise<unknown> {
  return eventually(`${replies}`, async () => replies.test(await run(server, ...lines)) || undefined)
}

test('a node that cannot enforce the rules of a user refuses that user until its upgrade', async (t) => {
  if (isLeftOut(t)) return
  const directory = temporaryDirectory(t)
  const [password, file] = [join(directory, 'password'), join(directory, 'users')]
  writeFileSync(password, 'secret')
  const released = await releasedBuild(release)
  const cluster = await planCluster(t, 3)
  const servers = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, ...(await serveAllProtocols(node)) })),
  )
  const [first, second, last] = servers as [Server, Server, Server]
  for (const node of cluster.nodes) {
    node.build = released
    node.flags = [...node.flags, '--initial-root-password-file', password]
  }
  const upgrade = async ({ node }: Server): Promise<void> => {
    await node.end('SIGTERM')
    node.build = undefined
    await node.startReady()
  }
  const load = (text: string) => {
    writeFileSync(file, text)
    return runToEnd([
      'import',
      '--from',
      file,
      '--endpoints',
      `redis://root@127.0.0.1:${first.redisPort}`,
      '--password-file',
      password,
    ])
  }
  await cluster.start()
  await until(first, /^\+OK \+OK/, 'AUTH root secret', 'ACL SETUSER ann on >pen ~* &* +@all')
  await upgrade(first)
  await upgrade(second)

  assert.match(await run(first, 'AUTH root secret', 'ACL SETUSER ann -del'), /^\+OK \+OK/)
  const refused = await load('user bob on >pear ~* +@all\nuser eve -dell\n')
  assert.match(refused.stderr, /line 2: .*'-dell': Unknown command.* No user was changed/)
  assert.match(await run(first, 'AUTH bob pear'), /^-WRONGPASS/)
  assert.equal(
    (await load('\ufeff# team\r\nuser bob on >pear ~* +@all -del\r\n')).stdout,
    'imported 1 user\n',
  )

  const logins = ['AUTH ann pen', 'AUTH bob pear']
  for (const login of logins) {
    await until(second, /^\+OK \+OK -NOPERM/, login, 'SET a 1', 'DEL a')
    await until(last, /^-WRONGPASS/, login)
  }
  assert.match(await run(last, 'AUTH root secret', 'ACL SETUSER ann on'), /cannot read the user/)
  await upgrade(last)
  await first.node.end('SIGKILL')
  for (const login of logins) await until(last, /^\+OK \+OK -NOPERM/, login, 'SET a 1', 'DEL a')

  const snapshot = join(directory, 'keys.db')
  await runCommand(last, 'snapshot', 'save', snapshot, '--user', 'root', '--password-file', password)
  const target = await planCluster(t, 1)
  await target.start()
  const copy = { ...last, node: target.nodes[0] ?? assert.fail() }
  assert.match(await runCommand(copy, 'import', '--from', snapshot), /Not copied, .* rules: ann, bob\n/)
  assert.doesNotMatch(await runCommand(copy, 'user', 'list'), /ann|bob/)
})
