// The one function that is needed of this library, so that the build leaves out the rest.
export { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
