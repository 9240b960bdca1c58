// Byte strings: keys and values need not be text. The API sends a string, {text} or {base64}.

import { h } from './dom.js';
import { bytes as size } from './format.js';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const hex = byte => byte.toString(16).padStart(2, '0');

export function bytesOf(given) {
  if (given.base64) return Uint8Array.from(atob(given.base64), c => c.charCodeAt(0));
  return new TextEncoder().encode(typeof given === 'string' ? given : given.text ?? '');
}

// textOf is null unless the bytes are UTF-8.
export function textOf(bytes) {
  try {
    return utf8.decode(bytes);
  } catch {
    return null;
  }
}

// escaped is ASCII, with the escapes that redis-cli and `--escaped` read.
export const escaped = bytes => Array.from(bytes, b => (b < 0x20 || b > 0x7e ? '\\x' + hex(b) : String.fromCharCode(b).replace(/["\\]/, '\\$&'))).join('');

export const percentEncoded = bytes => Array.from(bytes, b => String.fromCharCode(b).replace(/[^\w.:-]/, () => '%' + hex(b))).join('');

export const percentDecoded = text => Uint8Array.from(text.match(/%[0-9a-f]{2}|./gis) ?? [], part => (part.length === 3 ? parseInt(part.slice(1), 16) : part.charCodeAt(0)));

// readable is text as it is, and anything else escaped and in quotes.
export function readable(bytes) {
  const text = textOf(bytes);
  return text && !/\p{Cc}/u.test(text) ? text : `"${escaped(bytes)}"`;
}

// shown describes a byte string from the API, and says how much of it was cut off.
export const shown = given => [h('code.bytes', readable(bytesOf(given))), given.omitted > 0 && h('span.muted', ` … ${size(given.omitted)} more`)];
