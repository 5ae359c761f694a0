// Tells systemd how the server is doing, in messages of sd_notify(3): when it serves and stops, that a long start makes
// progress, and that the process responds.
//
// systemd listens on a datagram socket, which Node cannot open, and by default it accepts only messages of the first process of a
// service. So that process replaces itself by a script that opens the socket, and the script replaces itself by the same program,
// which inherits the open socket. The process id stays the same.
import { spawnSync } from 'node:child_process'
import { writeSync } from 'node:fs'

/** Holds the file descriptor of the socket in the second run of the program. Empty: it could not be opened. */
export const descriptorName = 'NOTIFY_SOCKET_DESCRIPTOR'

/**
 * Scripts that open the socket and then run their arguments as a program. Without arguments they only try. Every Debian has
 * Perl, every Fedora has Python. A full queue of systemd must not stop the event loop, so the socket does not block.
 */
export const openers: readonly (readonly [string, ...string[]])[] = [
  [
    '/usr/bin/perl',
    '-e',
    `use Socket; use Fcntl; $^F = 1000; my $path = $ENV{NOTIFY_SOCKET}; $path =~ s/^@/\\0/;
    my $is_open = socket(S, AF_UNIX, SOCK_DGRAM, 0) && connect(S, pack_sockaddr_un($path))
      && fcntl(S, F_SETFL, O_NONBLOCK);
    if (!@ARGV) { print STDERR $! unless $is_open; exit !$is_open }
    $ENV{${descriptorName}} = $is_open ? fileno(S) : '';
    exec { $ARGV[0] } @ARGV or die "$!\\n"`,
  ],
  [
    '/usr/bin/python3',
    '-ISc',
    `import os, socket, sys
path, program, opened = os.environ['NOTIFY_SOCKET'], sys.argv[1:], socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
try: opened.connect('\\0' + path[1:] if path[0] == '@' else path)
except OSError as error:
  if not program: sys.exit(error.strerror)
  opened = None
if program:
  if opened: opened.setblocking(False), opened.set_inheritable(True)
  os.environ['${descriptorName}'] = str(opened.fileno()) if opened else ''
  os.execv(program[0], program)`,
  ],
]

/** Each EXTEND_TIMEOUT message gives the start this much more time. systemd ends a process that stops sending them. */
const extensionMs = 120_000
const extensionIntervalMs = 15_000
const retryMs = 1_000

export interface ServiceManager {
  /** The reasons why systemd gets no messages although it expects them. Usually empty. */
  readonly problems: readonly string[]
  /** Must be called when the start begins. It keeps extending systemd's timeout until `serving`. */
  starting(): void
  serving(status: string): void
  stopping(): void
}

/**
 * Must be called before the process has opened or started anything, because it may replace the process by a new run of the same
 * program, which calls it again.
 */
export function connectServiceManager(): ServiceManager {
  const { NOTIFY_SOCKET: path, [descriptorName]: descriptor } = process.env
  if (!path) return new Notifier(undefined, [])
  if (descriptor) return new Notifier(Number(descriptor), [])
  const problem = descriptor === undefined ? restartWithSocket() : 'the socket could not be opened'
  return new Notifier(undefined, [`systemd gets no notifications: ${problem}; set Type=exec in the unit`])
}

/** Replaces this process by a run that has the socket open. It returns only after a failure, with the reason. */
function restartWithSocket(): string {
  // A child with an IPC channel would lose it, and systemd listens only to its parent anyway.
  if (process.channel) return 'it listens only to the first process of the service, and this is another one'
  const env = { ...process.env, PERL_BADLANG: '0' } // no warning about a missing locale
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  let problem = `it needs ${openers.map(([program]) => program).join(' or ')}`
  for (const [program, ...script] of openers) {
    // Node aborts if `execve` fails, so the script is tried first.
    const { status, stderr, error } = spawnSync(program, script, { env, encoding: 'utf8', timeout: 10_000 })
    if (error !== undefined) continue
    // Only Windows lacks `execve`, and it has none of these programs.
    if (status === 0) process.execve?.(program, [program, ...script, ...again], env)
    problem = `${process.env.NOTIFY_SOCKET}: ${stderr.trim()}`
  }
  return problem
}

class Notifier implements ServiceManager {
  readonly problems: readonly string[]
  readonly #descriptor: number | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(descriptor: number | undefined, problems: readonly string[]) {
    this.#descriptor = descriptor
    this.problems = problems
  }

  starting(): void {
    this.#repeat(`EXTEND_TIMEOUT_USEC=${extensionMs * 1_000}`, extensionIntervalMs)
  }

  serving(status: string): void {
    // READY is the only message that must not be lost, so it is retried while the queue of systemd is full.
    if (!this.#send(`READY=1\nSTATUS=${status}`)) {
      setTimeout(() => this.serving(status), retryMs).unref()
      return
    }
    clearInterval(this.#timer)
    const watchdogMs = Number(process.env.WATCHDOG_USEC) / 1_000
    if (watchdogMs > 0) this.#repeat('WATCHDOG=1', watchdogMs / 3)
  }

  stopping(): void {
    this.#send('STOPPING=1')
  }

  #repeat(message: string, intervalMs: number): void {
    this.#send(message)
    this.#timer = setInterval(() => this.#send(message), intervalMs).unref()
  }

  #send(message: string): boolean {
    try {
      if (this.#descriptor !== undefined) writeSync(this.#descriptor, message)
      return true
    } catch {
      return false
    }
  }
}
