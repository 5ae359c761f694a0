/** The times `offsetMs + n * stepMs`. */
export interface Grid {
  readonly stepMs: number
  readonly offsetMs: number
}

/** A window begins at each time of the grid. They tumble if `stepMs` equals `sizeMs`, and overlap if it is less. */
export interface Windows extends Grid {
  readonly sizeMs: number
}

/** The last time of the grid up to `timeMs`. An infinite time stays as it is. */
export function floorTo({ stepMs, offsetMs }: Grid, timeMs: number): number {
  return Math.floor((timeMs - offsetMs) / stepMs) * stepMs + offsetMs
}

/** The end of the earliest window that contains the time. */
export function firstEndOf(windows: Windows, timeMs: number): number {
  return floorTo(windows, timeMs - windows.sizeMs) + windows.stepMs + windows.sizeMs
}

/** The end of the last window that contains the time. */
export function lastEndOf(windows: Windows, timeMs: number): number {
  return floorTo(windows, timeMs) + windows.sizeMs
}

/** The coarsest grid with all starts and ends. The records between two of its times, a pane, are in the same windows. */
export function panesOf({ sizeMs, stepMs, offsetMs }: Windows): Grid {
  const divisor = (a: number, b: number): number => (b === 0 ? a : divisor(b, a % b))
  return { stepMs: divisor(sizeMs, stepMs), offsetMs }
}
