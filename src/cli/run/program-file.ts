import { realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { messageOf, QuorateError, stackOf, systemCodeOf } from '../../base/util/index.ts'
import { connect } from '../../sdk/client/index.ts'
import { isProgram, type Program } from '../../streams/program/index.ts'
import { cancelBatch, runBatch, startWorker } from '../../streams/start/index.ts'

export interface Library {
  readonly connect: typeof connect
  readonly startWorker: typeof startWorker
  readonly runBatch: typeof runBatch
  readonly cancelBatch: typeof cancelBatch
}

/** Throws `flag-invalid` unless the file exists. */
export function checkFile(file: string): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new QuorateError('flag-invalid', `there is no file ${resolve(file)}`)
}

/** The default export of a file, or else its only program. Error `flag-invalid`. */
export async function loadProgram(file: string): Promise<Program> {
  const exported: Record<string, unknown> = await import(pathToFileURL(file).href).catch((cause: unknown) => {
    throw new QuorateError('flag-invalid', `${file} cannot be loaded: ${reasonOf(cause)}`, { cause })
  })
  // The exports of CommonJS are inside the default export.
  const inner: Record<string, unknown> = Object(exported.default)
  const preferred = [exported.default, inner.default].find(isProgram)
  if (preferred !== undefined) return preferred
  const programs = new Set([...Object.values(exported), ...Object.values(inner)].filter(isProgram))
  const [only] = programs
  if (only !== undefined && programs.size === 1) return only
  const advice = 'make the result of program() its default export'
  throw new QuorateError('flag-invalid', `${file} exports ${programs.size || 'no'} programs: ${advice}`)
}

/**
 * Returns the installed package that the file has loaded, or else this command's own code. The command may be of another version,
 * and would not recognise the errors of the file's codecs.
 */
export function libraryOf(file: string): Library {
  const own = { connect, startWorker, runBatch, cancelBatch }
  const required = createRequire(realpathSync(file))
  try {
    const isLoaded = required.resolve('quorate/streams') in required.cache
    return isLoaded ? { ...required('quorate'), ...required('quorate/streams') } : own
  } catch {
    return own
  }
}

function reasonOf(error: unknown): string {
  return String(systemCodeOf(error)).startsWith('ERR_') ? messageOf(error) : stackOf(error)
}
