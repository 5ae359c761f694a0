import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import test, { type TestContext } from 'node:test'
import { program } from '../../../test/support/program.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { descriptorName, openers } from './service-manager.ts'

/** Prints each datagram with the process id that the kernel gives for its sender, as systemd sees it. */
const listener = `
import socket, struct, sys
path = sys.argv[1]
listening = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listening.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listening.bind(path.replace('@', chr(0)))
print('listening', flush=True)
while True:
  text, [(_, _, sender)], _, _ = listening.recvmsg(4096, 64)
  print(struct.unpack('3i', sender)[0], text.decode().replace(chr(10), ' '), flush=True)
`

test('systemd hears from the first process of the service, whichever script opens the socket', {
  timeout: 60_000,
}, async (t) => {
  if (isLeftOut(t)) return
  for (const path of [join(directoryOf(t), 'notify'), `@quorate-test-${process.pid}`]) {
    const next = await listen(t, path)
    for (const [file, ...script] of openers) {
      const env = { ...process.env, NOTIFY_SOCKET: path }
      const writer = `fs.writeSync(Number(process.env.${descriptorName}), 'hello'); console.log(process.pid)`
      const { status, stdout, stderr } = spawnSync(file, [...script, process.execPath, '-e', writer], { env })
      assert.equal(status, 0, `${file}: ${stderr}`)
      assert.equal(await next(), `${stdout.toString().trim()} hello`)
      assert.equal(spawnSync(file, script, { env }).status, 0)
    }
  }
})

test('systemd hears when a node starts, serves, responds and stops', { timeout: 60_000 }, async (t) => {
  if (isLeftOut(t)) return
  const directory = directoryOf(t)
  const path = join(directory, 'notify')
  const next = await listen(t, path)
  const node = startNode(t, directory, { NOTIFY_SOCKET: path, WATCHDOG_USEC: '300000' })
  assert.equal(await next(), `${node.pid} EXTEND_TIMEOUT_USEC=120000000`)
  assert.match(await next(), new RegExp(`^${node.pid} READY=1 STATUS=ready to serve client requests on 127`))
  for (let i = 0; i < 3; i++) assert.equal(await next(), `${node.pid} WATCHDOG=1`)
  const gone = new Promise((resolve) => node.once('exit', resolve))
  node.kill('SIGTERM')
  let last = await next()
  while (last.endsWith('WATCHDOG=1')) last = await next()
  assert.equal(last, `${node.pid} STOPPING=1`)
  assert.equal(await gone, 0)
})

test('a node serves without a listener for its notifications', { timeout: 60_000 }, async (t) => {
  if (isLeftOut(t)) return
  const directory = directoryOf(t)
  const path = join(directory, 'nobody')
  const { stdout, stderr } = startNode(t, directory, { NOTIFY_SOCKET: path })
  assert.ok(stdout && stderr)
  const note = await firstLine(createInterface({ input: stderr }), 'systemd')
  assert.ok(note.includes(`systemd gets no notifications: ${path}: No such file or directory; set Type=exec`))
  await firstLine(createInterface({ input: stdout }), 'ready to serve client requests')
})

function directoryOf(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-notify-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

function startNode(t: TestContext, directory: string, variables: NodeJS.ProcessEnv): ChildProcess {
  const flags = ['client', 'peer'].map((name) => `--listen-${name}-urls=http://127.0.0.1:0`)
  const args = [program, '--data-dir', join(directory, 'data'), '--listen-kafka-urls=', ...flags]
  const child = spawn(process.execPath, args, { env: { ...process.env, ...variables } })
  t.after(() => child.kill('SIGKILL'))
  return child
}

/** Resolves when messages can be sent to `path`, with a function for the next one. */
async function listen(t: TestContext, path: string): Promise<() => Promise<string>> {
  const child = spawn('python3', ['-c', listener, path], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => child.kill())
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const next = async (): Promise<string> => (await lines.next()).value ?? 'the listener has ended'
  assert.equal(await next(), 'listening')
  return next
}

async function firstLine(lines: AsyncIterable<string>, part: string): Promise<string> {
  for await (const line of lines) if (line.includes(part)) return line
  return assert.fail(`no line contains "${part}"`)
}
