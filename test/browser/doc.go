// Package browser tests the console in Chromium, against `redoubt dev` under load and through two
// failovers (console.js), a resharding (shards.js), and a switchover (regions.js).
// With CONSOLE_SHOTS set to a folder it takes its
// time, so that charts fill, and leaves screenshots there: light, dark and narrow.
package browser
