resources: [../plain]
patches:
  - path: production.yaml
images: # from packaging/Containerfile: write its name in your registry here
  - { name: quorate, newName: quorate }
