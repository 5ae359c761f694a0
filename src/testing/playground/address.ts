import type { TimedAction } from './scene-run.ts'

/**
 * The fragment of a URL replays a run: a scene, a seed, and the viewer's actions.
 *
 *     #generation-clock;seed=3;400.cut.n1.n2;900.write.n3.x.5
 */
export interface SceneAddress {
  readonly scene: string
  readonly seed: number
  readonly actions: readonly TimedAction[]
}

export const usualSeed = 1
const actionsMax = 200
/** An hour. */
const timeMsMax = 3_600_000
const seedMax = 0xffff_ffff

/** Parses a fragment. `refused` has its parts that could not be parsed. */
export function readAddress(fragment: string): SceneAddress & { readonly refused: readonly string[] } {
  const [scene = '', ...parts] = fragment.replace(/^#/, '').split(';')
  const actions: TimedAction[] = []
  const refused: string[] = []
  let seed = usualSeed
  for (const part of parts) {
    const [time = '', ...words] = part.split('.')
    const atMs = Number(time)
    const wanted = /^seed=(\d{1,10})$/.exec(part)?.[1]
    if (wanted !== undefined && Number(wanted) <= seedMax) seed = Number(wanted)
    else if (/^\d+$/.test(time) && atMs <= timeMsMax && words.length > 0 && actions.length < actionsMax) {
      actions.push({ atMs, action: words.join(' ') })
    } else refused.push(part)
  }
  return { scene, seed, actions, refused }
}

export function writeAddress({ scene, seed, actions }: SceneAddress): string {
  const parts = actions.map(({ atMs, action }) => `${atMs}.${action.replaceAll(' ', '.')}`)
  return `#${[scene, ...(seed === usualSeed ? [] : [`seed=${seed}`]), ...parts].join(';')}`
}
