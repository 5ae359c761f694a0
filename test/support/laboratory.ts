// A private network on this machine for fault tests. Each node has its own network namespace, and a bridge connects them. Any
// link can be cut in either direction, by dropping packets or with TCP resets. The test process can reach every node.
import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { exitOnSignals, type NodePlace } from '../processes/harness.ts'

const run = promisify(execFile)
const clientPort = 2379
const peerPort = 2380
/** Prefix for the names of namespaces and devices. The id of the process that created them follows. */
const namePrefix = 'qlab'
/** No device has this MAC address, so packets to it disappear. */
const unusedMacAddress = '02:00:00:00:00:99'

/** A directed link between two places, given by their indexes. */
export type Link = { readonly from: number; readonly to: number }

export class Laboratory {
  readonly places: readonly NodePlace[]
  /** A directory for files of the experiment. `close` removes it. */
  readonly directory: string
  readonly #name = `${namePrefix}${process.pid}`
  readonly #subnet: string
  readonly #droppedLinks = new Map<string, Link>()
  readonly #onExit = (): void => this.close()

  constructor(size: number) {
    sweepOrphans()
    const { pid } = process
    this.#subnet = `10.${64 + (Math.floor(pid / 250) % 64)}.${pid % 250}`
    process.on('exit', this.#onExit)
    exitOnSignals()
    this.directory = mkdtempSync(join(tmpdir(), `${namePrefix}-`))
    ip('link', 'add', this.#name, 'type', 'bridge')
    ip('addr', 'add', `${this.outside}/24`, 'dev', this.#name)
    ip('link', 'set', this.#name, 'up')
    this.places = Array.from({ length: size }, (_, i) => this.#addPlace(i))
  }

  /** The prefix of a command line that runs it in the namespace of a place. The command keeps the process id of the launcher. */
  launcherAt(place: number): string[] {
    return ['ip', 'netns', 'exec', this.#namespace(place)]
  }

  /** The address of the bridge, at which the places reach the test process. */
  get outside(): string {
    return `${this.#subnet}.254`
  }

  /** Limits the send buffer of new connections from this place. */
  limitSendBuffers(place: number, bytesMax: number): void {
    const path = '/proc/sys/net/ipv4/tcp_wmem'
    const least = Math.min(4_096, bytesMax)
    const values = [least, Math.min(16_384, bytesMax), bytesMax]
    ip('netns', 'exec', this.#namespace(place), 'sh', '-c', `echo ${values.join(' ')} > ${path}`)
  }

  addressOf(place: number): string {
    return `${this.#subnet}.${place + 1}`
  }

  /** Drops all packets on the links without an error for the sender. */
  async drop(...links: readonly Link[]): Promise<void> {
    for (const link of links) {
      this.#droppedLinks.set(`${link.from} ${link.to}`, link)
      const device = ['lladdr', unusedMacAddress, 'dev', 'eth0', 'nud', 'permanent']
      await run('ip', [
        ...['-n', this.#namespace(link.from)],
        ...['neigh', 'replace', this.addressOf(link.to), ...device],
      ])
    }
  }

  async heal(...links: readonly Link[]): Promise<void> {
    for (const link of links) {
      if (!this.#droppedLinks.delete(`${link.from} ${link.to}`)) continue
      const neighbour = ['neigh', 'del', this.addressOf(link.to), 'dev', 'eth0']
      await run('ip', ['-n', this.#namespace(link.from), ...neighbour])
    }
  }

  /** Answers every TCP packet on the link with a reset. Returns a function that ends this. */
  async reset(link: Link): Promise<() => Promise<void>> {
    const rule = ['INPUT', '-s', this.addressOf(link.from), '-p', 'tcp']
    const answer = ['-j', 'REJECT', '--reject-with', 'tcp-reset']
    const change = (verb: string) =>
      run('ip', [...iptablesIn(this.#namespace(link.to)), verb, ...rule, ...answer])
    await change('-A')
    return async () => {
      await change('-D')
    }
  }

  async healAll(): Promise<void> {
    await this.heal(...this.#droppedLinks.values())
  }

  /** Removes the network. All processes in it must have ended. Can be called twice. */
  close(): void {
    process.off('exit', this.#onExit)
    rmSync(this.directory, { recursive: true, force: true })
    for (const name of namespaces()) if (name.startsWith(`${this.#name}n`)) ip('netns', 'del', name)
    try {
      execFileSync('ip', ['link', 'del', this.#name], { stdio: 'ignore' })
    } catch {
      // The bridge does not exist.
    }
  }

  #namespace(place: number): string {
    return `${this.#name}n${place + 1}`
  }

  #addPlace(place: number): NodePlace {
    const namespace = this.#namespace(place)
    const outside = `${this.#name}v${place + 1}`
    const address = this.addressOf(place)
    ip('netns', 'add', namespace)
    ip('link', 'add', outside, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace)
    ip('link', 'set', outside, 'master', this.#name, 'up')
    ip('-n', namespace, 'addr', 'add', `${address}/24`, 'dev', 'eth0')
    ip('-n', namespace, 'link', 'set', 'eth0', 'up')
    ip('-n', namespace, 'link', 'set', 'lo', 'up')
    return {
      client: `${address}:${clientPort}`,
      peer: `${address}:${peerPort}`,
      launcher: this.launcherAt(place),
    }
  }
}

/** The links between one place and each of the others, in both directions. */
export function linksAround(place: number, others: readonly number[]): Link[] {
  return others.flatMap((other) => [
    { from: place, to: other },
    { from: other, to: place },
  ])
}

function iptablesIn(namespace: string): string[] {
  return ['netns', 'exec', namespace, 'iptables-legacy', '-w']
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] })
}

function namespaces(): string[] {
  const text = execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })
  return text.split('\n').map((line) => line.split(' ')[0] ?? '')
}

/** Removes the namespaces, with their processes, of runs that were killed before they could clean up. */
function sweepOrphans(): void {
  const orphans = namespaces().filter((name) => {
    const owner = new RegExp(`^${namePrefix}(\\d+)n\\d+$`).exec(name)?.[1]
    return owner !== undefined && !existsSync(`/proc/${owner}`)
  })
  for (const name of orphans) {
    unlessGone(() => {
      const pids = execFileSync('ip', ['netns', 'pids', name], { encoding: 'utf8', stdio: 'pipe' })
      for (const pid of pids.split('\n').filter((line) => line !== ''))
        unlessGone(() => process.kill(Number(pid), 'SIGKILL'))
      ip('netns', 'del', name)
    })
  }
  for (const bridge of new Set(orphans.map((name) => name.replace(/n\d+$/, ''))))
    unlessGone(() => ip('link', 'del', bridge))
}

/** Laboratories that start at the same time remove the same orphans. A namespace that is being removed is an invalid argument. */
function unlessGone(remove: () => void): void {
  try {
    remove()
  } catch (error) {
    if (!/ESRCH|No such (file|device)|Cannot find device|Invalid argument/.test(String(error))) throw error
  }
}
