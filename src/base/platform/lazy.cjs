// Few nodes create a certificate, or need to read its extensions.
exports.loadX509 = () => require('#x509')
// Few nodes read a text file.
exports.loadByteOrderMark = () => require('#byte-order-mark')
