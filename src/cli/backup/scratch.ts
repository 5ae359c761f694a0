import { constants, tmpdir } from 'node:os'
import { makeScratchDirectory } from '../../base/platform/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Runs `work` with a new private directory. That holds secrets, so it is also removed when a signal ends the command. */
export async function withScratch<Result>(
  args: ClientArguments,
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  const { path, remove } = makeScratchDirectory(args.text('scratch-dir') ?? tmpdir(), 'quorate-backup-')
  const exit = (signal: (typeof signals)[number]): never => process.exit(128 + constants.signals[signal])
  process.on('exit', remove)
  for (const signal of signals) process.on(signal, exit)
  try {
    return await work(path)
  } finally {
    remove()
    process.off('exit', remove)
    for (const signal of signals) process.off(signal, exit)
  }
}
