// Package flags reads flag values from the command line, REDOUBT_* variables and a YAML file or redis.conf, in that
// order of precedence. A value means the same in each of them, and [Sources] records which one supplied it. The
// package also derives flags from the settings in internal/config, and defines those that several command groups
// share.
package flags
