import {
  readAddress,
  type Scene,
  type SceneAddress,
  SceneRun,
  scenes,
  usualScene,
  usualSeed,
  writeAddress,
} from '../index.ts'

/** Simulated milliseconds in one real millisecond. */
export const speeds = [
  { factor: 0.04, text: '25 times slower' },
  { factor: 0.1, text: '10 times slower' },
  { factor: 0.25, text: '4 times slower' },
  { factor: 1, text: 'as fast as it is' },
] as const
/** The most real time that one frame counts, so that the cluster does not jump after a pause of the page. */
const frameMsMax = 100
/** A single step ends with the next sentence, or after this time. */
const stepMsMax = 100
const stepPartMs = 5

/** Plays the scene of an address: it turns real time into simulated time, and gives what the viewer does to the run. */
export class Player {
  run: SceneRun | undefined
  isPlaying = true
  speed = 1
  /** Why a part of the address was ignored. */
  notice = ''
  #address: SceneAddress = { scene: '', seed: usualSeed, actions: [] }
  /** Simulated time that has passed on the screen but is no whole millisecond yet. */
  #fraction = 0
  #work: Promise<void> = Promise.resolve()
  #isBusy = false
  #lastFrameMs = 0

  /** The simulated time of the current picture. */
  get shownMs(): number {
    return (this.run?.playground.nowMs ?? 0) + this.#fraction
  }

  /** A fingerprint that changes whenever the picture does. */
  get state(): string {
    const { run, isPlaying, speed, notice, scene, shownMs, seed } = this
    return [
      run?.saying,
      isPlaying,
      speed,
      notice,
      scene.name,
      shownMs,
      seed,
      run?.playground.sentences.length,
    ].join()
  }

  get scene(): Scene {
    const find = (wanted: string): Scene | undefined => scenes.find(({ name }) => name === wanted)
    return find(this.#address.scene) ?? find(usualScene) ?? (scenes[0] as Scene)
  }

  get seed(): number {
    return this.#address.seed
  }

  /** Shows what a fragment describes, from the beginning. */
  open(fragment: string): void {
    const { refused, ...address } = readAddress(fragment)
    this.#address = address
    const isKnown = address.scene === '' || this.scene.name === address.scene
    this.notice = isKnown ? '' : `There is no scene "${address.scene}". This is another one.`
    if (refused.length > 0) this.#complain(refused)
    this.seek(0)
  }

  /** Shows the scene from this time on, with everything that the viewer has done. */
  seek(atMs: number): void {
    this.run = undefined
    this.#fraction = 0
    const { seed, actions } = this.#address
    this.#do(async () => {
      const run = await SceneRun.begin(this.scene, seed, actions)
      if (run.refused.length > 0) this.#complain(run.refused)
      await run.run(atMs)
      this.run = run
    })
  }

  /** Restarts the scene with the next seed. */
  reseed(): void {
    this.#address = { scene: this.scene.name, seed: this.seed + 1, actions: [] }
    this.#showAddress()
    this.seek(0)
  }

  toggle(): void {
    this.isPlaying = !this.isPlaying
  }

  /** Does something to the cluster, and puts it into the address. */
  act(action: string): void {
    this.#do(async () => {
      const { run } = this
      if (run === undefined || !(await run.act(action))) return
      this.#address = { scene: this.scene.name, seed: this.seed, actions: run.actions }
      this.#showAddress()
    })
  }

  step(): void {
    this.isPlaying = false
    this.#do(async () => {
      const { run } = this
      if (run === undefined) return
      const { sentences } = run.playground
      const last = sentences.at(-1)
      const endMs = run.nowMs + stepMsMax
      while (run.nowMs < endMs && sentences.at(-1) === last) await run.run(stepPartMs)
    })
  }

  /** Advances the simulation. Call it for each animation frame. */
  frame(realMs: number): void {
    const passedMs = Math.min(frameMsMax, realMs - this.#lastFrameMs)
    this.#lastFrameMs = realMs
    const { run } = this
    if (!this.isPlaying || this.#isBusy || run === undefined) return
    const due = this.#fraction + passedMs * (speeds[this.speed]?.factor ?? 1)
    const whole = Math.floor(due)
    if (whole === 0) this.#fraction = due
    else {
      this.#do(async () => {
        await run.run(whole)
        this.#fraction = due - whole
      })
    }
  }

  #complain(parts: readonly string[]): void {
    this.notice = `This link has parts that say nothing: ${parts.join(', ')}`
  }

  #showAddress(): void {
    history.replaceState(undefined, '', writeAddress(this.#address))
  }

  /** Queues an action. Actions run one after the other, because each lets simulated time pass. */
  #do(act: () => Promise<void>): void {
    this.#isBusy = true
    const work = this.#work.then(act).catch((error: unknown) => {
      this.isPlaying = false
      this.notice = `The simulation has stopped: ${error instanceof Error ? error.message : error}`
    })
    this.#work = work
    void work.then(() => {
      if (this.#work === work) this.#isBusy = false
    })
  }
}
