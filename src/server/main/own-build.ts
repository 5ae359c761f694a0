import { dirname, join } from 'node:path'
import type { Build } from '../wiring/index.ts'
import { readBuild } from './read-build.ts'

/** tools/build.mjs defines it as the JSON of `readBuild`, so a built program never runs git. */
declare const QUORATE_BUILD: string | undefined

let build: Build | undefined

/** The version and commit of this program. */
export function ownBuild(): Build {
  build ??=
    typeof QUORATE_BUILD === 'string'
      ? (JSON.parse(QUORATE_BUILD) as Build)
      : readBuild(join(dirname(import.meta.filename), '../../..'))
  return build
}
