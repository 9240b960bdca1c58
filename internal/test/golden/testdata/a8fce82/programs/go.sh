# shellcheck shell=bash
# The Go program in this folder, built with the packages of redoubt.
program
