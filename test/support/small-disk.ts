// A real file system that can be filled: a small one in memory, if this process may mount it.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'

/** Returns the path of the file system. Skips the test and returns undefined if it cannot be mounted. */
export function mountSmallDisk(t: TestContext, sizeBytes: number): string | undefined {
  const disk = mkdtempSync(join(tmpdir(), 'quorate-test-disk-'))
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', disk]).status !== 0) {
    rmdirSync(disk)
    t.skip('no file system can be mounted here; the simulator fills disks too')
    return undefined
  }
  // Unmount lazily, because a process may still use it. Register this first: hooks run in order, and a failed one stops the
  // others.
  t.after(() => {
    spawnSync('umount', ['-l', disk])
    // A node that still runs now creates its files in the bare mount point.
    rmSync(disk, { recursive: true, force: true, maxRetries: 10 })
  })
  return disk
}

/** Writes to a file until the disk is full. */
export function fillDisk(path: string): void {
  for (const size of [1024 * 1024, 4096]) {
    try {
      for (;;) writeFileSync(path, new Uint8Array(size), { flag: 'a' })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    }
  }
}

const filler = `
  const { ftruncateSync, openSync, writeSync } = require('node:fs')
  const file = openSync(process.argv[1], 'w')
  for (;;) {
    let at = 0
    try {
      for (;;) at += writeSync(file, new Uint8Array(65536), 0, 65536, at)
    } catch (error) {
      if (error.code !== 'ENOSPC') throw error
    }
    writeSync(1, 'full')
    ftruncateSync(file, 0)
  }`

/**
 * Starts a process that repeatedly fills the disk and frees the space again. The disk is full when this resolves. The process
 * runs until `end`, and ends by itself when the test process is gone.
 */
export async function startFiller(path: string): Promise<{ end(): Promise<void> }> {
  const child = spawn(process.execPath, ['--eval', filler, path], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(child, 'exit')
  await once(child.stdout, 'data')
  child.stdout.resume()
  return {
    async end() {
      child.kill()
      await ended
    },
  }
}
