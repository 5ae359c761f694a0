// Loads the modules of the product that the worker processes use, from the tree under test.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const tree = process.env.QUORATE_TREE ?? join(import.meta.dirname, '../..')
const load = async <Module>(path: string): Promise<Module> =>
  (await import(pathToFileURL(join(tree, path)).href)) as Module

export const server: typeof import('../../src/server/main/index.ts') = await load('src/server/main/index.ts')
export const base: typeof import('../../src/base/util/index.ts') = await load('src/base/util/index.ts')
