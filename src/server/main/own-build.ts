// tools/build.mjs replaces this file by one with a constant, so a built program never runs git.
import { dirname, join } from 'node:path'
import type { Build } from '../wiring/index.ts'
import { readBuild } from './read-build.ts'

let build: Build | undefined

/** The version and commit of this program. */
export function ownBuild(): Build {
  build ??= readBuild(join(dirname(import.meta.filename), '../../..'))
  return build
}
