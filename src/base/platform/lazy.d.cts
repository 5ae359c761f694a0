export function loadX509(): typeof import('#x509')
export function loadByteOrderMark(): typeof import('#byte-order-mark')
