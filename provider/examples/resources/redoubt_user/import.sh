# The first apply sends the user's passwords.
terraform import redoubt_user.shop shop
