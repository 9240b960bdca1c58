// Package cmd documents the folder with the programs, redoubt and terraform-provider-redoubt.
//
// Flags, help texts, output and exit codes belong here, in package cli. The work of a command belongs in a lower
// folder, where the API can use it too.
package cmd
