// Faults of a whole disk, on real file systems: a disk that is full and has space again, one that hangs, a slow one, and one
// whose backing store ends, so that a sync fails in the kernel. A second sync would then report success (fsyncgate). Each
// scenario has one expected outcome.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, type ProcessCluster, type ProcessNode, planCluster } from '../processes/harness.ts'
import { Writers } from '../processes/writers.ts'
import { bytes } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { errorOf, withRedis } from '../support/redis-client.ts'
import { Image } from './image.ts'
import { type Lab, type SweepResult, verify } from './lab.ts'
import { Life, NodeEnded, newNode, Refused } from './life.ts'
import { redisPlaceOf } from './redis-rounds.ts'

const smallBytes = 32 * 1024 * 1024
const backingBytes = 24 * 1024 * 1024
const gateBytes = 200 * 1024 * 1024
const putsMax = 5_000
const slowBytesPerSecond = 16 * 1024
const throttles = '/sys/fs/cgroup/blkio'
const resourceExhausted = 8
const failedExit = 1
const scenarios: Readonly<Record<string, (lab: Lab) => Promise<string[]>>> = {
  'full-alone': fullAlone,
  'full-leader': fullLeader,
  'hung-leader': hungLeader,
  'slow-leader': slowLeader,
  'sync-fails-in-the-kernel': syncFails,
}

export async function sweepDisks(lab: Lab): Promise<SweepResult> {
  const problems: string[] = []
  let count = 0
  for (const [name, scenario] of Object.entries(scenarios)) {
    if (lab.options.point !== undefined && lab.options.point !== name) continue
    const startedMs = performance.now()
    const found = await scenario(lab).catch((error: unknown) => [String(error)])
    count++
    console.log(`  ${name}: ${found.length === 0 ? 'passed' : 'WRONG'}, ${seconds(startedMs)} s`)
    problems.push(...found.map((problem) => `${name}: ${problem}`))
  }
  return { name: 'disks', counts: { stories: count, wrong: problems.length }, problems }
}

// ---- full disk ----

/**
 * While the disk is full, the node rejects writes with the right code and still serves reads. It accepts writes once there is
 * space.
 */
async function fullAlone(lab: Lab): Promise<string[]> {
  const image = Image.make(lab, 'full-alone', smallBytes)
  image.mount()
  const node = newNode(join(image.mountPoint, 'n1'), await freePorts(3))
  const life = new Life(node)
  await life.start()
  await life.put('before')
  await life.writeRedis(2)
  const ballast = join(image.mountPoint, 'ballast')
  fill(ballast)
  const refusal = await putUntilRefused(life)
  const problems: string[] = []
  if (refusal?.code !== resourceExhausted)
    problems.push(`a write to a full disk ended with: ${String(refusal)}`)
  const read = await node.call('range', { key: bytes('before') })
  if (read.code !== 0) problems.push(`a read on a full disk failed: ${read.text}`)
  problems.push(...(await useRedisOnFullDisk(life)))
  rmSync(ballast)
  await eventually('an accepted write', async () => {
    try {
      await life.put(`again/${life.history.attempts.length}`)
      return true
    } catch (error) {
      if (error instanceof Refused) return undefined
      throw error
    }
  })
  await node.end('SIGKILL')
  problems.push(...(await verify(node, life.history)))
  image.unmount()
  return problems
}

/** A write may still fit into the log. But no client may wait for space, whether it writes or reads. */
async function useRedisOnFullDisk(life: Life): Promise<string[]> {
  try {
    await life.writeRedis(1).catch((error: unknown) => {
      if (!(error instanceof Refused)) throw error
    })
    return await withRedis(redisPlaceOf(life.node), async (redis) => {
      await redis.must('GET untouched')
      // A write that did not fit waits in memory, and no read may show it.
      const error = errorOf(await redis.call(['GET', 'rounds']))
      return error === undefined || error.includes('not stored yet')
        ? []
        : [`a Redis read on a full disk: ${error}`]
    })
  } catch (error) {
    return [`a Redis client on a full disk: ${String(error)}`]
  }
}

/** A leader with a full disk hands over its role, the others serve, and it recovers by itself. */
async function fullLeader(lab: Lab): Promise<string[]> {
  const { cluster, image, faulty, writers, after } = await startFaultyLeader(lab, 'full-leader')
  const ballast = join(image.mountPoint, 'ballast')
  fill(ballast)
  await faulty.program.printed('"event":"disk-full"')
  await anotherLeader(cluster, faulty)
  await writers.more(100)
  rmSync(ballast)
  await faulty.program.printed('"event":"disk-has-space"')
  return await checkRecovery(cluster, writers, image, after)
}

// ---- hung and slow disk ----

/** No disk operation of the leader ends. The others elect a new leader and serve, and no write is lost. */
async function hungLeader(lab: Lab): Promise<string[]> {
  const { cluster, image, faulty, writers, after } = await startFaultyLeader(lab, 'hung-leader')
  const freeze = (how: '-f' | '-u'): void => {
    execFileSync('fsfreeze', [how, image.mountPoint], { stdio: 'pipe' })
  }
  freeze('-f')
  let isFrozen = true
  // A frozen file system cannot be unmounted, and a process that writes to it cannot end.
  const thaw = (): void => {
    if (isFrozen) freeze('-u')
    isFrozen = false
  }
  lab.onEnd(thaw)
  try {
    await anotherLeader(cluster, faulty)
    await writers.more(100)
  } finally {
    thaw()
  }
  return await checkRecovery(cluster, writers, image, after)
}

/**
 * The disk of the leader accepts only some kilobytes a second. The cluster continues with or without it, and no write is lost.
 */
async function slowLeader(lab: Lab): Promise<string[]> {
  if (!existsSync(join(throttles, 'blkio.throttle.write_bps_device')))
    return ['this kernel cannot throttle a disk']
  const { cluster, image, faulty, writers, after } = await startFaultyLeader(lab, 'slow-leader')
  const group = join(throttles, `quorate-${process.pid}`)
  mkdirSync(group, { recursive: true })
  const { dev } = statSync(image.mountPoint)
  const device = `${(dev >> 8) & 0xfff}:${dev & 0xff}`
  const limit = join(group, 'blkio.throttle.write_bps_device')
  const remove = (): void => {
    if (!existsSync(group)) return
    writeFileSync(limit, `${device} 0`)
    // Only an empty group can be removed, so move its process back first.
    if (faulty.isRunning) writeFileSync(join(throttles, 'cgroup.procs'), String(faulty.pid))
    rmdirSync(group)
  }
  lab.onEnd(remove)
  writeFileSync(limit, `${device} ${slowBytesPerSecond}`)
  writeFileSync(join(group, 'cgroup.procs'), String(faulty.pid))
  await writers.more(200)
  remove()
  return await checkRecovery(cluster, writers, image, after)
}

// ---- fsyncgate ----

/**
 * The backing store of the file system is full, so a sync fails in the kernel. The node must end and acknowledge no further
 * write.
 */
async function syncFails(lab: Lab): Promise<string[]> {
  const backing = lab.makeDirectory('backing')
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${backingBytes}`, 'tmpfs', backing], { stdio: 'pipe' })
  lab.onEnd(() => execFileSync('umount', ['-l', backing], { stdio: 'pipe' }))
  const image = Image.make(lab, join('backing', 'gate'), gateBytes)
  image.mount()
  const node = newNode(join(image.mountPoint, 'n1'), await freePorts(3))
  const life = new Life(node)
  await life.start()
  await life.put('before')
  await life.writeRedis(2)
  const ballast = join(backing, 'ballast')
  fill(ballast)
  const problems: string[] = []
  try {
    for (let i = 0; i < putsMax; i++) await life.put(`gate/${i}`, 'x'.repeat(4_000))
    problems.push('every write was acknowledged although the backing store is full')
  } catch (error) {
    if (!(error instanceof NodeEnded) && !(error instanceof Refused)) throw error
  }
  const { code, signal } = await node.ended()
  // If the sync was one of lmdb, the library ends the process. That is fine: no further write is acknowledged.
  if (code !== failedExit && signal === null) problems.push(`the node ended with code ${code}`)
  node.close()
  rmSync(ballast)
  image.unmount()
  // The file system has recorded the error and may be read-only. Let e2fsck repair it first.
  spawnSync('e2fsck', ['-fy', image.path], { stdio: 'pipe' })
  image.mount()
  problems.push(...(await verify(node, life.history)))
  image.unmount()
  return problems
}

// ---- three nodes, the leader on a disk of its own ----

interface FaultyLeader {
  readonly cluster: ProcessCluster
  readonly image: Image
  readonly faulty: ProcessNode
  readonly writers: Writers
  readonly after: () => void
}

async function startFaultyLeader(lab: Lab, name: string): Promise<FaultyLeader> {
  const cleanups: (() => void)[] = []
  const after = (): void => {
    for (let cleanup = cleanups.shift(); cleanup !== undefined; cleanup = cleanups.shift()) cleanup()
  }
  lab.onEnd(after)
  const t = { after: (cleanup: () => void) => void cleanups.push(cleanup) }
  const image = Image.make(lab, name, smallBytes)
  image.mount()
  // With small segments the next one is due after a few hundred writes.
  const cluster = await planCluster(t, 3, ['--wal-segment-bytes', '65536'])
  const faulty = cluster.node(0)
  symlinkSync(lab.makeDirectory(join(name, 'mounted', 'data')), faulty.directory)
  await cluster.start()
  const writers = new Writers(t, cluster.nodes, 6)
  await writers.more(30)
  const { memberId } = await faulty.status()
  await eventually('the faulty node as leader', async () => {
    const leader = await cluster.leader()
    if (leader === faulty) return true
    await leader.call('moveLeader', { targetID: BigInt(`0x${memberId}`) })
    return undefined
  })
  return { cluster, image, faulty, writers, after }
}

async function anotherLeader(cluster: ProcessCluster, faulty: ProcessNode): Promise<void> {
  const others = cluster.nodes.filter((node) => node !== faulty)
  await eventually('another leader', async () => {
    const all = await Promise.all(others.map((node) => node.status()))
    return all.some(({ group }) => group.role === 'leader') ? true : undefined
  })
}

/** Checks that all nodes agree and have every acknowledged write, now and after a kill of all of them. */
async function checkRecovery(
  cluster: ProcessCluster,
  writers: Writers,
  image: Image,
  after: () => void,
): Promise<string[]> {
  try {
    await writers.more(30)
    await writers.stop()
    await cluster.agree()
    for (const node of cluster.nodes) await writers.check(node)
    await Promise.all(cluster.nodes.map((node) => node.end('SIGKILL')))
    await cluster.start()
    await cluster.agree()
    for (const node of cluster.nodes) await writers.check(node)
    return []
  } finally {
    await Promise.all(cluster.live.map((node) => node.end('SIGKILL')))
    after()
    image.unmount()
  }
}

async function putUntilRefused(life: Life): Promise<Refused | undefined> {
  try {
    for (let i = 0; i < putsMax; i++) await life.put(`full/${i}`, 'x'.repeat(4_000))
    return undefined
  } catch (error) {
    if (error instanceof Refused) return error
    throw error
  }
}

/** Writes until the disk is full. */
function fill(path: string): void {
  for (const size of [1 << 20, 1 << 12]) {
    for (;;) {
      try {
        writeFileSync(path, new Uint8Array(size), { flag: 'a', flush: true })
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
        break
      }
    }
  }
}

function seconds(startedMs: number): number {
  return Math.round((performance.now() - startedMs) / 1_000)
}
