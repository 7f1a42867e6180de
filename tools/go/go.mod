module syncpay.local/syncpay

go 1.24
