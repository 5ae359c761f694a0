// Machines or containers on one private network, made of namespaces. Each has its own address, /etc and /var/lib, and the files
// of the built package in /opt/quorate. Needs root.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { TestContext } from 'node:test'
import { promisify } from 'node:util'
import { Program, temporaryDirectory } from '../../processes/harness.ts'

export const repository: string = join(import.meta.dirname, '../../..')
export type Variables = Readonly<Record<string, string>>

/** A process as a service manager or a container runtime starts it. */
export interface Launch {
  readonly command: readonly string[]
  readonly variables: Variables
  readonly user: string
  readonly directory: string
}

const commandDeadlineMs = 120_000
const patientEtcdctl = { ETCDCTL_DIAL_TIMEOUT: '60s', ETCDCTL_COMMAND_TIMEOUT: '60s' }
const systemPath = '/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const mounts = `ip link set lo up
mount --bind "$2" "$1/opt/quorate" && mount --bind "$3" "$1/opt/node_modules" && mount --bind "$4" "$1/opt/bin/node"
mount --rbind "$1/opt" /opt
mount --bind "$1/etc" /etc && mount --bind "$1/var/lib" /var/lib && mount -t tmpfs run /run
echo mounted && exec sleep infinity`

export class Machine {
  readonly address: string
  /** Its /etc and /var/lib are below this directory. Scripts run in its folder `home`. */
  readonly root: string
  readonly #holder: Program
  readonly #t: TestContext

  /** `hosts` has the addresses of the names that it knows. */
  constructor(t: TestContext, address: string, hosts: Variables) {
    this.#t = t
    this.address = address
    this.root = temporaryDirectory(t)
    for (const folder of [
      'home',
      'opt/quorate',
      'opt/node_modules',
      'var/lib',
      'etc/default',
      'etc/systemd/system',
    ])
      mkdirSync(join(this.root, folder), { recursive: true })
    const names = Object.entries({ localhost: '127.0.0.1', ...hosts })
    this.write('/etc/hosts', names.map(([name, at]) => `${at} ${name}\n`).join(''))
    this.write('/etc/nsswitch.conf', 'hosts: files\n')
    this.write('/etc/resolv.conf', 'nameserver 127.0.0.1\n')
    this.write('/etc/passwd', 'root:x:0:0::/:/bin/sh\n')
    this.write('/etc/group', 'root:x:0:\n')
    this.write('/opt/bin/node', '')
    copyFileSync('/etc/ld.so.cache', join(this.root, 'etc/ld.so.cache'))
    symlinkSync('/opt/quorate/bin/quorate', join(this.root, 'opt/bin/quorate'))
    const script = [
      'sh',
      '-ec',
      mounts,
      '-',
      this.root,
      unpacked(),
      join(repository, 'node_modules'),
      process.execPath,
    ]
    this.#holder = new Program(['unshare', '--net', '--mount', ...script], { environment: process.env })
    t.after(() => this.#holder.kill())
  }

  /** Resolves with the process whose namespaces are the machine. */
  async booted(): Promise<number> {
    await this.#holder.printed('mounted')
    return this.#holder.pid
  }

  write(path: string, content: string | Uint8Array): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true })
    writeFileSync(join(this.root, path), content)
  }

  /** Runs a script as root, and resolves with its output. Rejects at the first command that fails. */
  async run(script: string): Promise<string> {
    const home = join(this.root, 'home')
    const { PATH, LD_LIBRARY_PATH = '' } = process.env
    const env = { PATH: `/opt/bin:${PATH}:${systemPath}`, LD_LIBRARY_PATH, HOME: home, ...patientEtcdctl }
    const command = [...this.#enter(home), 'bash', '-eo', 'pipefail', '-c', script]
    const running = promisify(execFile)('nsenter', command, { env, timeout: commandDeadlineMs })
    running.child.stdin?.end()
    const { stdout } = await running.catch((error: Error & { stdout: string }) =>
      assert.fail(`${error.message}${error.stdout}`),
    )
    return stdout
  }

  /** The process has only these variables, and no privileges. */
  start({ command, variables, user, directory }: Launch): Program {
    const asUser = ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--clear-groups', '--no-new-privs']
    const settings = Object.entries({ PATH: systemPath, ...variables }).map((pair) => pair.join('='))
    const line = ['nsenter', ...this.#enter(directory), ...asUser, 'env', '-i', ...settings, ...command]
    const program = new Program(line, { environment: process.env })
    this.#t.after(() => program.kill())
    return program
  }

  #enter(directory: string): string[] {
    return [`--target=${this.#holder.pid}`, '--net', '--mount', 'env', `--chdir=${directory}`]
  }
}

let packageDirectory: string | undefined

function unpacked(): string {
  if (packageDirectory !== undefined) return packageDirectory
  const directory = mkdtempSync(join(tmpdir(), 'quorate-package-'))
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }))
  const pack = ['pack', '--silent', '--ignore-scripts', '--pack-destination', directory]
  const name =
    execFileSync('npm', pack, { cwd: repository, encoding: 'utf8' }).trim().split('\n').at(-1) ?? ''
  execFileSync('tar', ['-xzf', name], { cwd: directory })
  packageDirectory = join(directory, 'package')
  return packageDirectory
}

/** Returns a function that adds a machine to a new network, 10.0.0.0/24. */
export async function createNetwork(
  t: TestContext,
): Promise<(address: string, hosts?: Variables) => Promise<Machine>> {
  const hub = new Machine(t, '', {})
  await hub.booted()
  await hub.run('ip link add hub type bridge && ip link set hub up')
  return async (address, hosts = {}) => {
    const machine = new Machine(t, address, hosts)
    const pid = await machine.booted()
    await hub.run(`ip link add v${pid} type veth peer eth0 netns ${pid} && ip link set v${pid} master hub up`)
    await machine.run(`ip address add ${address}/24 dev eth0 && ip link set eth0 up`)
    return machine
  }
}
