import { setFlagsFromString } from 'node:v8'

/** Tunes V8's optimizing compiler for a server. It affects the whole process, so an embedded node must not call it. */
export function tuneCompiler(): void {
  // A request passes some twenty small functions. Inlining twice as much as by default, and always a function of a few lines,
  // makes Redis commands about 4 % faster each. Higher values gain nothing.
  setFlagsFromString('--max-inlined-bytecode-size-cumulative=2000')
  setFlagsFromString('--max-inlined-bytecode-size-small=75')
  // Between two requests, no object of a request is alive. By default, the third full collection at such a moment drops the
  // hidden classes of these objects, and with them all optimized code of a request. Compiling that again takes seconds.
  setFlagsFromString('--retain-maps-for-n-gc=200')
}
