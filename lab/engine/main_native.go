//go:build !js

package main

import (
	"io"
	"log"
	"os"
)

func main() {
	input, err := io.ReadAll(os.Stdin)
	if err == nil {
		_, err = os.Stdout.Write(handle(input))
	}
	if err != nil {
		log.Fatal(err)
	}
}
