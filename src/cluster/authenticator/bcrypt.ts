import type { Worker } from 'node:worker_threads'
import { QuorateError } from '../../base/util/index.ts'

/**
 * The code of the thread that makes and checks bcrypt hashes, which etcd stores. The library is JavaScript and takes a tenth of a
 * second or more, so it needs a thread. The thread ends with its task, because each password needs it only about once.
 */
const worker = `
const { parentPort, workerData } = require('node:worker_threads')
const { compareSync, hashSync } = require(workerData.library)
const { password, hash, cost } = workerData
parentPort.postMessage(hash === undefined ? hashSync(password, cost) : compareSync(password, hash))
`

/** Whether the password has this bcrypt hash. Error `overloaded`: this machine cannot start the thread. */
export async function verifyHash(hash: string, password: string): Promise<boolean> {
  return (await runInThread({ password, hash })) === true
}

/** Returns a bcrypt hash of the password. Error `overloaded`: this machine cannot start the thread. */
export async function createHash(password: string, cost: number): Promise<string> {
  return String(await runInThread({ password, cost }))
}

async function runInThread(task: { password: string; hash?: string; cost?: number }): Promise<unknown> {
  // Both modules are needed only here, and a server starts sooner without them.
  const { createRequire } = process.getBuiltinModule('node:module')
  const { Worker } = process.getBuiltinModule('node:worker_threads')
  try {
    const library = createRequire(import.meta.filename).resolve('bcryptjs')
    return await resultOf(new Worker(worker, { eval: true, execArgv: [], workerData: { library, ...task } }))
  } catch (cause) {
    const text = `a hash of etcd cannot be computed: ${cause instanceof Error ? cause.message : cause}`
    throw new QuorateError('overloaded', text, { cause })
  }
}

function resultOf(thread: Worker): Promise<unknown> {
  return new Promise((resolve, reject) => {
    thread.once('message', resolve)
    thread.once('error', reject)
    thread.once('exit', () => reject(new Error('its thread has ended early')))
  })
}
