// Command releases builds the program of the latest release, so that no test has to, and prints its path.
package main

import (
	"fmt"
	"log"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func main() {
	path, err := testenv.BuildPrevious()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(path)
}
