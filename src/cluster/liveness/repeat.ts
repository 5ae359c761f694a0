import type { Time, Timer } from '../../base/io/index.ts'

/** Runs `probe` after a pause, and again after each further one. Returns the function that ends this. `probe` must not reject. */
export function repeatProbe(time: Time, pauseMs: number, probe: () => Promise<void>): () => void {
  let isStopped = false
  const pause = (): Timer => time.startTimer(pauseMs, () => void run())
  const run = async (): Promise<void> => {
    await probe()
    if (!isStopped) timer = pause()
  }
  let timer = pause()
  return () => {
    isStopped = true
    timer.cancel()
  }
}
