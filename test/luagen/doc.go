// Package luagen generates Lua 5.1 programs from a seed, to compare an interpreter with that of
// Redis. A program returns its trace, an array of strings with the values that it computed and the
// errors that it caught. Some programs end with an uncaught error, and some have a syntax error.
//
// Every expression has a kind (see kind) that restricts its values. The kinds keep addresses out of
// results and keep data small. Loops and calls consume fuel, so every program terminates. A mutated
// program returns in its first statement, because a mutation can break these rules.
//
// # Exclusions
//
// Programs avoid what is not deterministic on Redis, or depends on its platform:
//
//   - addresses: tostring of a table, function or coroutine, and the order of a table with such keys;
//   - garbage collection, which changes where a deleted key is inserted again: programs stop the
//     collector while they run, and use neither weak tables nor memory statistics;
//   - state that outlives a script: math.random is seeded before each use, and cjson's settings are
//     restored;
//   - undefined behaviour in C: conversions of NaN or out-of-range numbers to integers, and flags
//     that printf does not define for a conversion;
//   - the last bits of libm's results: powers have small operands, and the results of other
//     transcendental functions are rounded to ten digits;
//   - the collation of locales other than C, and clocks.
//
// Programs also stay below the memory limit, do not count how deep calls can nest, and call no Redis
// commands. The message of an uncaught error has no line break, because Redis sends that as an
// invalid reply.
package luagen
