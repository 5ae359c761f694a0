// `node --import test/support/source-package.ts PROGRAM` runs a program that imports the package `quorate` with the sources.
import { registerHooks } from 'node:module'

const sources = new Map([
  ['quorate', new URL('../../src/index.ts', import.meta.url).href],
  ['quorate/streams', new URL('../../src/streams.ts', import.meta.url).href],
])

registerHooks({ resolve: (name, context, next) => next(sources.get(name) ?? name, context) })
