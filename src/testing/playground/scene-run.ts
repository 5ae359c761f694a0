import { assert } from '../../base/util/index.ts'
import { parseAction } from './action.ts'
import { Playground } from './playground.ts'
import { type Cast, castOf, type Scene, type Step, withNames, withNamesInText } from './scene.ts'

/** Something that the viewer did, in whole milliseconds since the scene began. */
export interface TimedAction {
  readonly atMs: number
  readonly action: string
}

const warmUpStepMs = 10
/** The interval at which a waiting step checks its condition. It is fixed, so that each run of a scene is the same. */
const lookEveryMs = 10
const warmUpMsMax = 20_000

/** Plays one scene. The viewer can do more than the scene does, at any time. */
export class SceneRun {
  readonly scene: Scene
  readonly playground: Playground
  readonly cast: Cast
  /** The viewer's actions so far, and in a replay those still to come. */
  readonly actions: TimedAction[]
  /** Strings that are not actions on this cluster. They were left out. */
  readonly refused: readonly string[]
  readonly #beginMs: number
  #saying = ''
  #stepsDone = 0
  #lastStepMs = 0
  #leaderAtLastStep: string | undefined
  #actionsDone = 0

  private constructor(scene: Scene, playground: Playground, actions: readonly TimedAction[]) {
    assert(playground.leader !== undefined, 'a scene begins with a leader')
    this.scene = scene
    this.playground = playground
    this.cast = castOf(playground.names, playground.leader)
    const isAction = ({ action }: TimedAction): boolean => parseAction(action, playground.names) !== undefined
    this.actions = actions.filter(isAction).sort((left, right) => left.atMs - right.atMs)
    this.refused = actions.filter((one) => !isAction(one)).map(({ action }) => action)
    this.#beginMs = playground.nowMs
  }

  /** Starts the cluster and waits until it has a leader. The seed and the actions define everything that follows. */
  static async begin(scene: Scene, seed: number, actions: readonly TimedAction[] = []): Promise<SceneRun> {
    const { nodes, snapshotEntries, callMs } = scene
    const playground = new Playground({ nodes, seed, snapshotEntries, callMs })
    while (!playground.isQuiet && playground.nowMs < warmUpMsMax) await playground.run(warmUpStepMs)
    playground.sentences.length = 0
    const run = new SceneRun(scene, playground, actions)
    await run.#catchUp()
    return run
  }

  get nowMs(): number {
    return this.playground.nowMs - this.#beginMs
  }

  /** Whether everything has happened that the scene shows. */
  get isOver(): boolean {
    const isLast = this.#stepsDone === this.scene.steps.length
    return isLast && this.nowMs >= this.#lastStepMs + this.scene.restMs
  }

  /** The current hint for the viewer. */
  get saying(): string {
    return this.#saying
  }

  /** Lets whole milliseconds pass, and does what is due in them. */
  async run(durationMs: number): Promise<void> {
    const endMs = this.nowMs + durationMs
    while (this.nowMs < endMs) {
      const nextMs = Math.min(endMs, this.#nextLookMs ?? endMs, this.#nextAction?.atMs ?? endMs)
      await this.playground.run(nextMs - this.nowMs)
      await this.#catchUp()
    }
  }

  /** The viewer does something now. The rest of a replay is dropped. Returns false for a string that is not an action. */
  async act(action: string): Promise<boolean> {
    if (parseAction(action, this.playground.names) === undefined) return false
    this.actions.length = this.#actionsDone
    this.actions.push({ atMs: this.nowMs, action })
    await this.#catchUp()
    return true
  }

  get #nextAction(): TimedAction | undefined {
    return this.actions[this.#actionsDone]
  }

  /** When the next step may be due. Undefined after the last one. */
  get #nextLookMs(): number | undefined {
    const step = this.scene.steps[this.#stepsDone]
    if (step === undefined) return undefined
    const dueMs = this.#lastStepMs + step.afterMs
    return dueMs > this.nowMs ? dueMs : (Math.floor(this.nowMs / lookEveryMs) + 1) * lookEveryMs
  }

  get #dueStep(): Step | undefined {
    const step = this.scene.steps[this.#stepsDone]
    if (step === undefined || this.nowMs < this.#lastStepMs + step.afterMs) return undefined
    if (step.waitsFor === undefined) return step
    const { leader } = this.playground
    const isTimeToLook = this.nowMs % lookEveryMs === 0
    const isNew = step.waitsFor === 'leader' || leader !== this.#leaderAtLastStep
    return isTimeToLook && leader !== undefined && isNew ? step : undefined
  }

  /** Does everything that is due, the scene first. */
  async #catchUp(): Promise<void> {
    for (let step = this.#dueStep; step !== undefined; step = this.#dueStep) {
      this.#stepsDone++
      this.#lastStepMs = this.nowMs
      this.#leaderAtLastStep = this.playground.leader
      if (step.say !== undefined) this.#saying = withNamesInText(step.say, this.cast)
      if (step.actions !== undefined) await this.#perform(step.actions)
    }
    for (
      let next = this.#nextAction;
      next !== undefined && next.atMs <= this.nowMs;
      next = this.#nextAction
    ) {
      this.#actionsDone++
      await this.#perform([next.action])
    }
  }

  async #perform(texts: readonly string[]): Promise<void> {
    const { playground } = this
    const actions = texts.flatMap(
      (text) => parseAction(withNames(text, this.cast, playground.leader), playground.names) ?? [],
    )
    await playground.perform(actions)
  }
}
