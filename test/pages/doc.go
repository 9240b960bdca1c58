// Package pages runs the examples in the README, the quickstart and docs/reference/connections.md against the real
// program, so that those pages cannot drift from it.
//
// The tests read a page from top to bottom, as a user would, in an empty directory:
//
//   - An sh block runs in bash, and each of its commands must succeed. It must stop its own
//     background jobs. If its last line is `redoubt dev` in the foreground, that keeps running
//     until a later block kills it or the prose says "press Ctrl-C".
//   - A python, js or go block is a client program, which must succeed.
//   - A yaml block is node configuration, whose keys must be flags of `redoubt node`.
//   - A mermaid block is a diagram, and is skipped.
//   - A text block is the complete standard output of the block before it. In it, "..." matches
//     anything. Spacing, timestamps, durations, epochs and similar values may differ.
//
// Every port on a page is replaced with a free one, and a command that could reach a default port
// is refused. The go command runs in the repository, and make only checks that its target exists.
package pages
