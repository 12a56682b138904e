package main

import "syscall/js"

func main() {
	js.Global().Set("engine", js.FuncOf(func(_ js.Value, args []js.Value) any {
		return string(handle([]byte(args[0].String())))
	}))
	select {}
}
