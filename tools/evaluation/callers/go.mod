module callers

go 1.24

require syncpay.local/syncpay v0.0.0

replace syncpay.local/syncpay => ../../go
