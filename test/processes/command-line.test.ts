// Runs the `console` blocks of the manual. Each page gets a new node, and its examples run in their order.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { filesBelow } from '../tidy/layers.ts'
import { planCluster, startProgram } from './harness.ts'
import { codeBlocks, ManualShell } from './manual-shell.ts'

/** These pages have tests of their own: below, or in test/tutorial.test.ts. */
const paths = {
  commands: 'docs/use/commands.md',
  webhooks: 'docs/use/webhooks.md',
  security: 'docs/operate/security.md',
  tutorial: 'docs/tutorial.md',
}
const otherPaths = filesBelow('docs', '.md').filter(
  (path) =>
    !Object.values(paths).includes(path) && codeBlocks(readFileSync(path, 'utf8'), 'console').length > 0,
)
const [accessPart = '', tlsPart = ''] = readFileSync(paths.security, 'utf8').split('\n## TLS\n')
const listenFlags = ['--listen-redis-urls=127.0.0.1:0', '--listen-kafka-urls=127.0.0.1:0']

/** Starts a node, and returns the ports that stand for those of the manual. */
async function startNode(t: TestContext, ...flags: readonly string[]): Promise<Record<string, number>> {
  const [registryPort = 0] = await freePorts(1)
  const registry = `--listen-schema-registry-urls=http://127.0.0.1:${registryPort}`
  const node = (await planCluster(t, 1, [...listenFlags, registry, ...flags])).node(0)
  await node.startReady()
  return { 2379: node.clientPort, 8081: registryPort }
}

test('the pages with examples are found', () => {
  assert.ok(otherPaths.includes('docs/use/topics.md'))
})

for (const path of otherPaths) {
  test(`the commands of ${path} print what the page shows`, async (t) => {
    if (isLeftOut(t)) return
    new ManualShell(t, await startNode(t)).follow(readFileSync(path, 'utf8'))
  })
}

test('the commands for users and permissions print what the manual shows', async (t) => {
  if (isLeftOut(t)) return
  new ManualShell(t, await startNode(t)).follow(accessPart)
})

test('a node and its clients accept the certificates that the manual creates with OpenSSL', async (t) => {
  if (isLeftOut(t)) return
  const [port = 0] = await freePorts(1)
  const shell = new ManualShell(t, { 2379: port })
  const [createCertificates = '', start = ''] = codeBlocks(tlsPart, 'sh')
  shell.run(createCertificates)
  const files = [...start.matchAll(/(--\S+-file) (\S+)/g)].map(
    ([, flag, name = '']) => `${flag}=${join(shell.directory, name)}`,
  )
  const node = (await planCluster(t, 1, [...listenFlags, ...files])).node(0)
  node.secureEndpoint = `127.0.0.1:${port}`
  await node.startReady()
  shell.follow(tlsPart)
})

test('the webhook receiver of the manual accepts the signature of an event', async (t) => {
  if (isLeftOut(t)) return
  const page = readFileSync(paths.webhooks, 'utf8')
  const [port = 0] = await freePorts(1)
  const shell = new ManualShell(t, {
    ...(await startNode(t, '--webhook-allow-networks=127.0.0.1/32')),
    8080: port,
  })
  const [secret = ''] = /whsec_\S+/.exec(shell.follow(page).join('')) ?? []

  // The record is already published, so a retry delivers it.
  const [code = ''] = codeBlocks(page, 'js')
  const file = join(shell.directory, 'receiver.mjs')
  writeFileSync(file, code.replace('8080', String(port)))
  const receiver = startProgram([], { SECRET: secret }, [], file)
  t.after(() => receiver.send('SIGKILL'))
  await receiver.printed('-0-0 {"apples":3}')
})

test('the commands for keys and locks print what the manual shows', async (t) => {
  if (isLeftOut(t)) return
  const shell = new ManualShell(t, await startNode(t))
  assert.ok(shell.follow(readFileSync(paths.commands, 'utf8')).length >= 10)

  const run = (line: string): string => shell.run(line)
  assert.equal(run("printf 'two\\nlines' | quorate put note && quorate get note"), 'two\nlines')
  assert.equal(run('quorate get --prefix "" --keys --limit 1'), '/services/web/1\n')
  assert.equal(run('quorate get --prefx /'), "quorate: Unknown option '--prefx'; did you mean --prefix?\n")

  const { members, lease } = {
    members: run('quorate status --json'),
    lease: run('quorate lease grant 1m').trim(),
  }
  assert.match(members, /"role":"leader".*"problems":\[\]\}\n$/)
  run(`quorate put leased x --lease ${lease}`)
  assert.match(run(`quorate lease show ${lease}`), /ends in \d+ of 60 s\n {2}leased\n$/)
  run(`quorate lease revoke ${lease}`)
  assert.equal(run('quorate get leased'), 'quorate: there is no key leased\n')
  assert.equal(run("quorate lock job -- sh -c 'exit 7'; echo $?"), '7\n')

  // Without a command, the lock is held until the user stops it.
  const owner = 'quorate lock held >owner.txt & until [ -s owner.txt ]; do sleep 0.1; done'
  const later = 'quorate lock held --wait 3 -- echo taken; kill $!; wait $!; quorate lock held -- echo free'
  const others = run(`${owner}; ${later}`)
  assert.match(others, /^quorate: [^\n]*\nfree\n$/)
})
