import { isatty } from 'node:tty'

const shellCheckMs = 250

/**
 * Calls `stop` on SIGTERM, on SIGINT, and when the terminal that shows the output is closed. Calls `abandoned` when the parent
 * process has ended for any reason, if it started this process with an IPC channel.
 */
export function onStopRequest(stop: () => void, abandoned: () => void = stop): void {
  process.on('SIGTERM', stop)
  process.on('SIGINT', stop)
  // Under `nohup` the process must survive SIGHUP, but Node resets the ignored signal. So SIGHUP counts only if the output
  // goes to a terminal. Check this now: after SIGHUP the terminal is gone.
  const isShown = isatty(1) || isatty(2)
  process.on('SIGHUP', () => {
    if (isShown) stop()
  })
  process.on('disconnect', abandoned)
  if (isForegroundOfNpm(process.env.npm_lifecycle_script)) stopWithShell(stop)
}

/** Whether npm (`npm start`, `npx quorate`) waits for this program. A script with `&` runs it in the background instead. */
function isForegroundOfNpm(script: string | undefined): boolean {
  return script?.includes('quorate') === true && !/(?<![&>])&(?![&>])/.test(script)
}

/**
 * npm sends SIGTERM only to the shell between itself and this process. The shell ends without passing the signal on, and only
 * polling the parent's process id reveals it.
 */
function stopWithShell(stop: () => void): void {
  const shell = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === shell) return
    clearInterval(timer)
    stop()
  }, shellCheckMs)
  timer.unref()
}
