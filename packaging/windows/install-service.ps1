#Requires -RunAsAdministrator
# Makes fedactors-node a Windows service. This script has never been run: see docs\install.md.
param([string] $Folder = "$env:ProgramData\FedActors")
$ErrorActionPreference = "Stop"

$name = "fedactors-node"
$account = "NT SERVICE\$name"
$program = Join-Path $PSScriptRoot "bin\fedactors-node.exe"
New-Item -ItemType Directory -Force $Folder | Out-Null
New-Service -Name $name -DisplayName "FedActors node" -BinaryPathName "`"$program`" --config `"$Folder\node.conf`""

function Assert-Success { if ($LASTEXITCODE -ne 0) { throw "The last command has failed." } }
sc.exe config $name obj= $account start= delayed-auto; Assert-Success
sc.exe failure $name reset= 86400 actions= restart/5000; Assert-Success
sc.exe failureflag $name 1; Assert-Success
# On Windows, the node's files get the rights of their folder. Only the service and administrators may read them.
icacls.exe $Folder /inheritance:r /grant:r "${account}:(OI)(CI)F" "*S-1-5-32-544:(OI)(CI)F"; Assert-Success
Write-Host "Next: fedactors join FILE.invite --dir $Folder --wait. Then: Start-Service $name"
