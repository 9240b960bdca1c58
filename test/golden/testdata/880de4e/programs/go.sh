# shellcheck shell=bash
# The Go program in this folder, built with the client of redoubt.
program
