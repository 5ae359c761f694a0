// The package `quorate`, as a release had it or as it is now.
import { pathToFileURL } from 'node:url'
import * as quorate from '../../src/index.ts'
import * as streams from '../../src/streams.ts'
import { type Release, releasedBundle } from '../processes/released.ts'
import type { Server } from './sample.ts'

export type Library = Pick<typeof quorate, 'connect'> & Pick<typeof streams, 'program' | 'startWorker'>

export const presentLibrary: Library = { ...quorate, ...streams }

/** Only a release with the feature `streams` has all of it. */
export async function releasedLibrary(release: Release): Promise<Library> {
  return await import(pathToFileURL(await releasedBundle(release)).href)
}

/** Connects, runs `use`, and disconnects. */
export async function withClient<Result>(
  { node }: Server,
  library: Library,
  use: (client: quorate.Client) => Promise<Result>,
): Promise<Result> {
  const client = library.connect(node.endpoint)
  try {
    return await use(client)
  } finally {
    await client.close()
  }
}
