// Package rolling stores a value that is overwritten again and again, without piling up versions of one key. Some
// versioned buckets allow only 1,000, and deleting a version needs a permission of its own.
//
// Each write has a number, in its user metadata. After WritesPerKey writes, the value moves to the next key:
//
//	<name>.json               the first key, which is the only one that earlier releases write
//	<name>-0000000001.json    the second, and so on; all but the last two are deleted
//
// It also moves if the store refuses a write, because the key may be full already. No key depends on a clock.
//
// # Earlier releases
//
// The first key sorts last. So a reader that believes the last key in a folder finds the value whichever release has
// written it, as long as an outdated first key does not stay. A Writer therefore copies each value there until it has
// deleted that key. Options.Notice stops readers that know only the first key.
package rolling
