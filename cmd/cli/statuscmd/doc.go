// Package statuscmd implements the diagnostic commands `redoubt status`, `doctor` and `health`.
package statuscmd
